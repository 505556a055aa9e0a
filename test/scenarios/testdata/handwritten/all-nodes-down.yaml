ksim: 1
name: all-zones-full
duration: 12m
cluster: {topology: stacked, install: systemd, controlPlanes: 3, workers: 4}
manifests: [dep.yaml]
steps:
  - {name: all workers, at: 1m, run: fault crash role/worker}
  - {name: back, at: 10m, run: fault start role/worker}
expect:
  - {name: all unknown, at: 3m, that: 'nodes.all(n, nodes[n].ready == "Unknown")'}
  - {name: nobody evicted, never: 'pods.terminating().size() > 0'}
  - {name: no NoExecute later, always: '!nodes.exists(n, has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute"))', between: [3m, 10m]}
  - {name: same pods return, finally: 'podsOf("dep").ready().size() == 3 && podsOf("dep").all(p, p.status.containerStatuses[0].restartCount == 1)'}
