ksim: 1
name: 04-most-nodes-down
title: Four of six nodes die, and the evictions stop
# Recorded: the node detected in the first look is tainted and evicted 300 s later; with the others the zone passes 55 %,
# and a small zone is then left alone: no NoExecute, no eviction, and the first taint stays.
duration: 11m
cluster: {topology: single, install: systemd, workers: 6}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
steps:
  - {name: one node dies, at: 30s, run: fault crash worker-4}
  - {name: three more, at: 50s, run: fault crash worker-1 worker-2 worker-3}
expect:
  - {name: the first is Unknown and tainted, eventually: 'nodes["worker-4"].spec.taints.exists(t, t.effect == "NoExecute")', between: [69s600ms, 85s500ms]}
  - name: the others are Unknown
    eventually: '["worker-1", "worker-2", "worker-3"].all(n, nodes[n].ready == "Unknown")'
    between: [89s600ms, 105s200ms]
  - name: whoever makes it 55 % is not tainted
    never: '["worker-1", "worker-2", "worker-3"].all(n, nodes[n].spec.taints.exists(t, t.effect == "NoExecute"))'
  - name: nor evicted
    always: >-
      ["worker-1", "worker-2", "worker-3"].all(n, pods.on(n).terminating().size() == 0 ||
      nodes[n].spec.taints.exists(t, t.effect == "NoExecute"))
  - name: the first is evicted 300 s after its taint
    eventually: 'pods.on("worker-4").size() > 0 && pods.on("worker-4").terminating().size() == pods.on("worker-4").size()'
    between: [6m9s600ms, 6m26s]
  - name: which is 300.04 to 300.6 s after the taint; deletionTimestamp is 30 s of grace later, both are in whole seconds
    finally: >-
      pods.on("worker-4").all(p, nodes["worker-4"].spec.taints.filter(t, t.effect == "NoExecute").all(t,
      timestamp(p.metadata.deletionTimestamp) - timestamp(t.timeAdded) >= duration("330s") &&
      timestamp(p.metadata.deletionTimestamp) - timestamp(t.timeAdded) <= duration("331s")))
  - {name: its taint stays, finally: 'nodes["worker-4"].spec.taints.exists(t, t.effect == "NoExecute")'}
