# An instructor's own scenario: it has no questions and no stage section.
ksim: 1
name: tour
duration: 8m30s
cluster: {controlPlanes: 3, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}
steps:
  - {at: 10s, run: kubectl scale deployment web --replicas 4}
  - {at: 30s, run: fault crash etcd/leader}
  - {at: 2m, run: fault crash worker-1}
  - {at: 4m, run: kubectl get nodes}
