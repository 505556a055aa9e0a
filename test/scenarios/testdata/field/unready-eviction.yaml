ksim: 1
name: unready-eviction
title: A pod that is not ready is evicted, from v1.20 on, while enough others are healthy; later its budget may allow it always
params: {v: v1.36, api: policy/v1, min: 1, policy: "", status: 0}
# also: v=v1.20 api=policy/v1beta1
# also: v=v1.19 api=policy/v1beta1 status=1
# also: v=v1.36 min=2 status=1
# also: v=v1.27 min=2 policy=,"unhealthyPodEvictionPolicy":AlwaysAllow
duration: 1m
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: good, labels: {app: db}}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: sick, labels: {app: db}, annotations: {container.ksim.dev/c: "ready=1h"}}
    spec:
      nodeName: worker-2
      containers: [{name: c, image: x, ports: [{containerPort: 80}], readinessProbe: {httpGet: {port: 80}}}]
    ---
    apiVersion: ${api}
    kind: PodDisruptionBudget
    metadata: {name: db}
    spec: {minAvailable: ${min}, selector: {matchLabels: {app: db}}${policy}}
steps:
  - {at: 30s, run: kubectl drain worker-2 --force --timeout=10s, exit: "${status}"}
