# A pod's spec.resources gives default requests, counts for the kubelet's admission, and limits its containers.
# Source: defaultPodRequests in pkg/apis/core/v1/defaults.go, pkg/kubelet/lifecycle/predicate.go, kuberuntime_container_linux.go
ksim: 1
name: pod-level-resources
cluster: {topology: single, workers: [{name: w, cpu: 2, memory: 4Gi}]}
steps:
  - at: 1s
    run: |
      pod() { echo "{apiVersion: v1, kind: Pod, metadata: {name: $1, annotations: {$4}}, spec: {$2, containers: [{name: c, image: nginx, $3}]}}" |
        kubectl create -f -; }
      pod large 'resources: {limits: {cpu: 3}}'
      pod pinned 'nodeName: w, resources: {requests: {cpu: 3}}'
      pod burst 'resources: {limits: {cpu: 1, memory: 1Gi}}' 'resources: {requests: {cpu: 100m}}'
      pod hungry 'restartPolicy: Never, resources: {limits: {memory: 100Mi}}' '' 'container.ksim.dev/c: memory=500Mi'
  - {run: "pod disk 'resources: {limits: {ephemeral-storage: 1Gi}}'", exit: 1, output: 'Unsupported value: "ephemeral-storage"'}
  - {at: 30s, run: kubectl get pods, output: '(?s)burst +1/1 .*hungry +0/1 +OOMKilled.*large +0/1 +Pending.*pinned +0/1 +OutOfcpu'}
  - {run: "kubectl get pod burst -o jsonpath='{.status.qosClass} {.spec.resources.requests}'", output: 'Burstable {"cpu":"100m","memory":"1Gi"}'}
