ksim: 1
name: playground
title: A small cluster to break
cluster: {topology: stacked, controlPlanes: 3, workers: 3, zones: [a, b, c]}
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
        spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic:
  - {name: users, service: web, every: 200ms, timeout: 2s, from: admin}
  - {name: writes, api: write, every: 1s, timeout: 5s}
