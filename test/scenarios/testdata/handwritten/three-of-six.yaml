ksim: 1
name: three-of-six
duration: 8m
cluster: {topology: stacked, controlPlanes: 3, workers: 3}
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
        spec:
          affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}
          containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash role/worker}
expect:
  - {name: evicted, eventually: 'podsOf("web").filter(p, has(p.metadata.deletionTimestamp)).size() == 3', between: [6m35s, 7m40s]}
  - {name: pending, finally: 'podsOf("web").pending().size() == 3'}
