ksim: 1
name: ha-09b-worker-lost-only
title: Only a worker is lost
# Recorded: Unknown after 47.2 s; Ready 0.2 s after its return.
duration: 4m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 500ms}
  - {name: reads, api: read, every: 500ms}
steps:
  - {name: worker-4 loses power, at: 1m, run: fault crash worker-4}
  - {name: it boots, at: 2m15s, run: fault start worker-4} # for 20 to 30 s
expect:
  - {name: Unknown, eventually: 'nodes["worker-4"].ready == "Unknown"', between: [99s600ms, 115s200ms]}
  - {name: and tainted, eventually: 'nodes["worker-4"].spec.taints.exists(t, t.effect == "NoExecute")', between: [99s600ms, 115s500ms]}
  - {name: back, eventually: 't > duration("135s") && nodes["worker-4"].ready == "True" && !has(nodes["worker-4"].spec.taints)', between: [2m35s500ms, 2m52s]}
  - {name: the control plane is whole, finally: 'traffic["writes"].failed == 0 && traffic["reads"].failed == 0'}
  - {name: nobody else is suspected, never: 'nodes.exists(n, n != "worker-4" && nodes[n].ready != "True")'}
