ksim: 1
name: no-watch-cache
title: API servers without watch caches serve all the same
cluster: {controlPlanes: 1, workers: 2, flags: {kube-apiserver: {watch-cache: false}}}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
duration: 9m
steps:
  - {name: it dies, at: 1m, run: fault crash worker-1}
  - {name: events are watched, at: 2m, run: timeout 20s kubectl get events -w | grep NodeNotReady | head -1, output: NodeNotReady}
expect:
  - {name: all pods move, finally: podsOf("web").on("worker-2").ready().size() == 4}
