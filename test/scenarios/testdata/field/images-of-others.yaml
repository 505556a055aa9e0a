# An image whose name only begins like one of the control plane has versions of its own.
ksim: 1
name: images-of-others
duration: 5s
cluster: {workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: metrics}
    spec: {containers: [{name: c, image: "registry.k8s.io/kube-state-metrics/kube-state-metrics:v2.17.0"}]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: hook}
    spec: {containers: [{name: c, image: "registry.k8s.io/kube-webhook-certgen:v1.5.2"}]}
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: both}
    spec:
      serviceName: both
      selector: {matchLabels: {a: both}}
      template:
        metadata: {labels: {a: both}}
        spec:
          containers: [{name: c, image: nginx, volumeMounts: [{name: data, mountPath: /d}]}]
          volumes: [{name: data, emptyDir: {}}]
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
expect:
  - {name: all run from the start, always: pods.running().size() == pods.size()}
  - name: the claim replaces the volume of its name
    always: podsOf("both").all(p, p.spec.volumes.exists(v, v.name == "data" && has(v.persistentVolumeClaim)))
