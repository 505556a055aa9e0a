ksim: 1
name: whole-zone
duration: 8m
cluster: {install: systemd, topology: single, workers: 6, zones: [a, b, c]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 6
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}
          containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash worker-1 worker-4}
expect:
  - {name: both tainted ten seconds apart, eventually: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 2', between: [1m50s, 2m15s]}
  - {name: all replaced, finally: 'podsOf("web").ready().size() == 6'}
