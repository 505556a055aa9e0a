%YAML 1.2
---
ksim: 1
name: cluster
cluster:
  controlPlanes: 3
  workers:
    - {name: fine, taints: [dedicated=db:NoSchedule, old:NoExecute]}
    - {name: bad, taints: [dedicated=db:Never, {key: a}, {key: a, effect: NoExecute}, {kye: a, effect: NoExecute}]}
  network: {jitter: x}
  loadBalancer: {inter: x, timeout: 0, fall: 0, rise: y, count: 3}
...
