ksim: 1
name: pending-eviction
title: from v1.19 on a Pending pod is evicted without asking its budget
params: {v: v1.19}
# also: v=v1.24
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: app, labels: {app: app}, annotations: {container.ksim.dev/app: pulls=fail}}
    spec: {nodeName: worker-1, containers: [{name: app, image: nowhere/app}]}
  - |
    apiVersion: policy/v1beta1
    kind: PodDisruptionBudget
    metadata: {name: app}
    spec: {minAvailable: 1, selector: {matchLabels: {app: app}}}
steps:
  - {at: 1m, run: kubectl get pods}
  - {at: 1m1s, run: kubectl drain worker-1 --force --timeout=30s}
duration: 3m
