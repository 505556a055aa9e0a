ksim: 1
name: r118
duration: 9m
cluster: {kubernetes: v1.18, topology: single, workers: 3}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      nodeName: worker-1
      containers: [{name: c, image: nginx}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: quick}
    spec:
      nodeName: worker-1
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]
      containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
expect:
  - {name: unknown, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m28s, 1m52s]}
  - {name: NoExecute one tick later, never: 'nodes["worker-1"].ready == "True" && nodes["worker-1"].spec.taints.exists(t, t.effect == "NoExecute")'}
  - {name: quick, eventually: 'pods.terminating().exists(p, p.metadata.name == "quick")', between: [2m03s, 2m27s]}
  - {name: slow, eventually: 'pods.terminating().exists(p, p.metadata.name == "p")', between: [6m33s, 6m57s]}
