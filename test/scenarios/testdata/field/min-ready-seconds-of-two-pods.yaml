# A work queue keeps only the earliest time for each key. Since v1.35, both controllers still notice the second pod in time.
ksim: 1
name: min-ready-seconds-of-two-pods
cluster: {workers: 1}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 0
      minReadySeconds: 60
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 0
      minReadySeconds: 60
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: nginx}]}}
steps:
  - {at: 0s, run: kubectl scale deploy/web sts/db --replicas 1}
  - {at: 20s, run: kubectl scale deploy/web sts/db --replicas 2}
  - at: 75s
    run: kubectl get deploy/web sts/db -o jsonpath={..availableReplicas} | grep -x '1 1'
  - at: 90s
    run: kubectl get deploy/web sts/db -o jsonpath={..availableReplicas} | grep -x '2 2'
