ksim: 1
name: island
duration: 20m
cluster: {topology: stacked, workers: 3}
manifests: [dep.yaml]
steps:
  - {name: cut, at: 1m, run: fault isolate worker-1}
  - {name: heal, at: 11m, run: fault heal worker-1}
expect:
  - {name: unknown, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m40s, 2m1s]}
  - {name: container runs on the island, always: 'machines["worker-1"].containers.exists(c, c.running && c.pod.startsWith("dep-"))', between: [1m, 11m]}
  - {name: replaced, eventually: 'podsOf("dep").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3', between: [6m40s, 7m5s]}
  - {name: ghost, at: 10m, that: 'podsOf("dep").on("worker-1").terminating().size() == 1'}
  - {name: end, finally: 'podsOf("dep").size() == 3 && podsOf("dep").on("worker-1").size() == 0 && nodes["worker-1"].ready == "True"'}
