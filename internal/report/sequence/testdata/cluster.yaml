# The cluster of all tests. Each test appends its duration and steps.
ksim: 1
name: sequence
cluster: {controlPlanes: 3, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: web, image: nginx}]
          tolerations: [{key: node.kubernetes.io/unreachable, effect: NoExecute, tolerationSeconds: 10}]
