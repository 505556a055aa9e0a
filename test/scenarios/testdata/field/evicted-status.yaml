ksim: 1
name: evicted-status
title: up to v1.21 a pod that its kubelet evicted is listed as Evicted
params: {v: v1.15}
# also: v=v1.21
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: report}
    spec: {nodeName: worker-1, containers: [{name: report, image: busybox, command: [sleep, 1d]}]}
steps:
  - {at: 1m, run: fault full-disk worker-1}
  - {at: 3m, run: kubectl get pods, output: Evicted}
duration: 4m
