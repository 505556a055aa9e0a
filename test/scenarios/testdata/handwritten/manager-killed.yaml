ksim: 1
name: kcm-restarted
duration: 13m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - {name: kill, at: 5m, run: fault kill kube-controller-manager@holder/kube-controller-manager}
expect:
  - {name: tainted, at: 2m10s, that: 'nodes["worker-1"].spec.taints.exists(t, t.effect == "NoExecute")'}
  - {name: not in the first place, always: 'pods.on("worker-1").terminating().size() == 0', between: [0s, 10m10s]}
  - {name: a full countdown after the new one leads, eventually: 'pods.on("worker-1").terminating().size() > 0', between: [10m12s, 10m28s]}
