# A pod needs its ServiceAccount, its RuntimeClass, an image that has a name, and the consent of its namespace.
ksim: 1
name: pods-that-are-refused
duration: 15s
cluster: {workers: 1}
files:
  admin:
    account.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: robots}
      spec:
        selector: {matchLabels: {a: robots}}
        template:
          metadata: {labels: {a: robots}}
          spec: {serviceAccountName: robot, containers: [{name: c, image: nginx}]}
    class.yaml: |
      {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {runtimeClassName: gvisor, containers: [{name: c, image: nginx}]}}
    strict.yaml: |
      apiVersion: v1
      kind: Namespace
      metadata:
        name: strict
        labels: {pod-security.kubernetes.io/enforce: baseline, pod-security.kubernetes.io/warn: restricted}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: open, namespace: strict}
      spec: {hostNetwork: true, containers: [{name: c, image: nginx}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: plain, namespace: strict}
      spec: {containers: [{name: c, image: nginx}]}
    image.yaml: |
      {apiVersion: v1, kind: Pod, metadata: {name: b}, spec: {containers: [{name: c, image: "<registry>/app:1"}]}}
steps:
  - {at: 1s, run: kubectl apply -f account.yaml}
  - at: 2s
    run: kubectl apply -f class.yaml
    exit: 1
    output: '\(Forbidden\): .*pods "a" is forbidden: pod rejected: RuntimeClass "gvisor" not found'
  - at: 3s
    run: kubectl apply -f strict.yaml
    exit: 1
    output: 'pod/plain created\n(.*\n)*Error from server \(Forbidden\): .*violates PodSecurity "baseline:latest": host namespaces \(hostNetwork=true\)'
  - {at: 4s, run: kubectl apply -f image.yaml}
  - {at: 10s, run: kubectl get pod b, output: 'InvalidImageName'}
  - at: 11s
    run: kubectl get events
    output: 'FailedCreate .*pods "robots-.*-" is forbidden: error looking up service account default/robot: serviceaccount "robot" not found'
  - {at: 12s, run: kubectl create serviceaccount robot}
