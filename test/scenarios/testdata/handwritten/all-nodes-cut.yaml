ksim: 1
name: all-nodes-cut
duration: 16m
cluster: {install: systemd, topology: single, workers: 3}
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
  - {name: one, at: 1m, run: fault isolate worker-1}
  - {name: cut, at: 3m, run: fault isolate worker-2 worker-3}
  - {name: heal, at: 12m, run: fault heal worker-2 worker-3}
expect:
  - {name: first is tainted, at: 2m30s, that: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 1'}
  - {name: tainted while others were there, always: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 1', between: [2m10s, 3m35s]}
  - {name: not while all are lost, always: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 0', between: [4m05s, 12m10s]}
  - {name: no eviction while all are lost, always: 'podsOf("web").terminating().size() == 0', between: [0s, 12m]}
  - {name: all not ready, at: 6m, that: 'podsOf("web").all(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "False"))'}
  - {name: tainted again when the others are back, always: 'nodes.filter(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 1', between: [12m30s, 16m]}
  - {name: the others had a fresh grace, always: 'nodes["worker-2"].ready == "True" && nodes["worker-3"].ready == "True"', between: [12m20s, 16m]}
  - {name: others ready, finally: 'podsOf("web").ready().size() == 2'}
