# Scaling a workload to a billion replicas once computed for a long time, or ran out of memory.
ksim: 1
name: too-many-replicas
duration: 30s
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: db, image: nginx}]}
steps:
  - {run: kubectl scale statefulset db --replicas 999999999, exit: 1, output: at most 150000 pods}
  - {run: kubectl create deployment web --image nginx --replicas 999999999, exit: 1, output: at most 150000 pods}
  - {run: kubectl create deployment web --image nginx}
  - {run: kubectl scale deployment web --replicas 999999999, exit: 1, output: at most 150000 pods}
expect:
  - {name: nothing was scaled, finally: 'podsOf("db").size() == 1 && podsOf("web").size() == 1'}
