# Report 3 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/90794
ksim: 1
name: eviction-not-cancelled
title: A node with a NoExecute taint of its own recovers, and its pod is evicted all the same
params: {release: v1.18, left: 0}
# also: release=v1.18.9 left=1
cluster:
  kubernetes: "${release}"
  controlPlanes: 1
  workers: [{name: worker-1, taints: ["mine=yes:NoExecute"]}, {name: worker-2}]
duration: 8m
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: mine}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      tolerations: [{key: mine, operator: Exists, effect: NoExecute}]
      containers: [{name: web, image: nginx}]
steps:
  - {at: 10s, run: ssh worker-1 systemctl stop kubelet}
  - {at: 1m30s, run: ssh worker-1 systemctl start kubelet}
expect:
  - {name: the node has recovered, always: 'nodes["worker-1"].ready == "True"', between: [2m, 8m]}
  - {name: the pod waits for its 300 s, always: 'pods.on("worker-1").size() == 1', between: [0s, 5m40s]}
  - {name: then it is evicted, always: 'pods.on("worker-1").size() == ${left}', between: [6m30s, 8m]}
