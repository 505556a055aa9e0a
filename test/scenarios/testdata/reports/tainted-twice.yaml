# Report 2 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/107543
ksim: 1
name: tainted-twice
title: A StatefulSet's pod is evicted by a taint, comes back, and is not evicted a second time
# differs: a race inside the taint eviction controller is not modelled
cluster: {kubernetes: v1.23, controlPlanes: 1, workers: 1}
duration: 5m
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]
          containers: [{name: db, image: nginx}]
steps:
  - {at: 10s, run: "kubectl cordon worker-1; kubectl taint node worker-1 node.kubernetes.io/unschedulable:NoExecute"}
  - {at: 1m, run: "kubectl uncordon worker-1; kubectl taint node worker-1 node.kubernetes.io/unschedulable-", exit: any}
  - {at: 1m30s, run: "kubectl cordon worker-1; kubectl taint node worker-1 node.kubernetes.io/unschedulable:NoExecute"}
expect:
  - {name: the first taint evicts, eventually: 'podsOf("db").ready().size() == 0', between: [40s, 50s]}
  - {name: the second does not, always: 'podsOf("db").ready().size() == 1', between: [1m30s, 5m]}
