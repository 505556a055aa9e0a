ksim: 1
name: most-down
duration: 12m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}
          containers: [{name: c, image: nginx}]
steps:
  - {name: all workers, at: 1m, run: fault crash role/worker}
expect:
  - {name: all unknown, at: 3m, that: '["worker-1","worker-2","worker-3","worker-4"].all(n, nodes[n].ready == "Unknown")'}
  - {name: one at most is tainted NoExecute, never: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() > 1'}
  - {name: at most one eviction, never: 'podsOf("web").terminating().size() > 1'}
  - {name: cps ready, always: '["cp-1","cp-2","cp-3"].all(n, nodes[n].ready == "True")'}
