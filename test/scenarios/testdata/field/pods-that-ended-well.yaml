# From v1.27.9 and v1.28.5 on, a StatefulSet makes a pod anew that its kubelet evicted and that ended with exit code 0.
ksim: 1
name: pods-that-ended-well
params: {v: v1.28, patch: v1.28.5, ready: 1}
# also: v=v1.27 patch=v1.27.9
# also: v=v1.28.4 patch=v1.28.4 ready=0
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec: {replicas: 1, serviceName: x, selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: x}]}}}
steps:
  - {at: 10s, run: kubectl get nodes, output: "${patch}"}
  - {at: 1m, run: "fault full-disk $(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')"}
  - {at: 5m, run: fault heal}
duration: 15m
expect:
  - {name: db-0 runs again unless the patch is older, finally: 'podsOf("db").ready().size() == ${ready}'}
