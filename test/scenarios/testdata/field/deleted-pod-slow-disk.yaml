ksim: 1
name: deleted-pod-slow-disk
title: A kubelet deletes the pod that has ended again when the delete timed out
params: {release: v1.36}
# also: release=v1.26
# also: release=v1.20
duration: 5m
cluster: {kubernetes: "${release}", topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web, annotations: {container.ksim.dev/c: "stops=10s"}}
    spec: {containers: [{name: c, image: x}]}
steps:
  - {at: 10s, run: kubectl delete pod web --wait=false}
  - {at: 15s, run: fault slow-disk cp-1 4s}
  - {at: 60s, run: fault heal}
  - {at: 4m, run: kubectl get pods}
expect:
  - {name: the deleted pod is gone, finally: pods.terminating().size() == 0}
