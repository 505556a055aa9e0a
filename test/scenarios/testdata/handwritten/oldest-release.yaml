ksim: 1
name: oldest
duration: 9m
cluster: {kubernetes: v1.11, topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, namespace: default}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: c, image: nginx}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      nodeName: worker-1
      containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
expect:
  - {name: unknown at 40 s, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m28s, 1m52s]}
  # <= 1.12: deleted about 5 min after the last heartbeat, not 5:40
  - {name: deleted 5 min after the last heartbeat, eventually: 'pods.exists(p, p.metadata.name == "p" && has(p.metadata.deletionTimestamp))', between: [5m48s, 6m20s]}
