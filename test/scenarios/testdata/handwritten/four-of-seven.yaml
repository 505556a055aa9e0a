ksim: 1
name: four-of-seven
duration: 8m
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
          affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}
          containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash role/worker}
expect:
  - {name: all Unknown, eventually: 'nodes.filter(n, nodes[n].ready == "Unknown").size() == 4', between: [1m35s, 2m05s]}
  - {name: at most the one that lapsed a tick before the others is tainted, never: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.key == "node.kubernetes.io/unreachable" && t.effect == "NoExecute")).size() > 1'}
  - {name: and evicted, finally: 'podsOf("web").terminating().size() <= 1'}
