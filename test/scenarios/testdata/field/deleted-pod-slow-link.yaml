ksim: 1
name: deleted-pod-slow-link
title: A kubelet deletes the pod that has ended again when its first delete was lost
duration: 6m
cluster: {controlPlanes: 1, workers: 1}
steps:
  - {at: 30s, run: "kubectl run a --image=nginx"}
  - {at: 55s, run: "fault slow-link worker-1 cp-1 3s"}
  - {at: 60s, run: "kubectl delete pod a --wait=false"}
  - {at: 74s, run: "fault kill kube-apiserver@cp-1"}
  - {at: 150s, run: "fault heal"}
  - {at: 5m, run: "kubectl get pods"}
expect:
  - {name: the deleted pod is gone, finally: 'pods.all(p, p.metadata.name != "a")'}
