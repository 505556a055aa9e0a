ksim: 1
name: 01-node-failure
title: A node dies for seven minutes, with a pod of each kind
# Recorded: Unknown 51.4 s after the crash, NoExecute 0.2 s later, evicted 300.1 s after that; back after 426 s.
duration: 11m
cluster: {topology: single, install: systemd, workers: 4}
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
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: DoNotSchedule
              labelSelector: {matchLabels: {app: web}}
              nodeTaintsPolicy: Honor
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: sts}
    spec:
      serviceName: sts
      replicas: 4
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: sts}}
      template:
        metadata: {labels: {app: sts}}
        spec:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: DoNotSchedule
              labelSelector: {matchLabels: {app: sts}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: ds}
    spec:
      selector: {matchLabels: {app: ds}}
      template:
        metadata: {labels: {app: ds}}
        spec: {containers: [{name: c, image: nginx}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: nginx}]}
steps:
  - {name: worker-1 loses power, at: 30s, run: fault crash worker-1}
  - {name: worker-1 is back, at: 7m36s, run: fault start worker-1}
expect:
  - {name: Unknown (51.4 s after the crash), eventually: 'nodes["worker-1"].ready == "Unknown"', between: [69s600ms, 85s200ms]}
  - {name: its pods are not ready in the same moment, eventually: 'pods.on("worker-1").size() == 4 && pods.on("worker-1").ready().size() == 0', between: [69s600ms, 85s400ms]}
  - {name: their phase stays, always: 'pods.on("worker-1").all(p, p.status.phase == "Running")', between: [30s, 7m30s]}
  - {name: nobody is deleted for 300 s more, always: 'pods.terminating().size() == 0', between: [0s, 6m9s600ms]}
  - name: then all but the DaemonSet's (351.7 s after the crash)
    eventually: 'pods.on("worker-1").terminating().size() == 3'
    between: [6m9s600ms, 6m26s]
  - name: only the ReplicaSet makes another (0.02 s later)
    eventually: 'podsOf("web").size() == 5'
    between: [6m9s600ms, 6m26s]
  - name: which is 300.04 to 300.6 s after the taint; deletionTimestamp is 30 s of grace later, both are in whole seconds
    always: >-
      pods.on("worker-1").terminating().all(p, nodes["worker-1"].spec.taints.filter(t, t.effect == "NoExecute").all(t,
      timestamp(p.metadata.deletionTimestamp) - timestamp(t.timeAdded) >= duration("330s") &&
      timestamp(p.metadata.deletionTimestamp) - timestamp(t.timeAdded) <= duration("331s")))
    between: [6m9s600ms, 7m36s]
  - {name: the StatefulSet waits, always: 'podsOf("sts").size() == 4 && podsOf("sts").terminating().size() == 1', between: [6m26s, 7m36s]}
  - {name: they stay Terminating, always: 'pods.on("worker-1").terminating().size() == 3', between: [6m26s, 7m36s]}
  - name: back, the node can take pods again at the monitor's next look (0 to 5 s after Ready)
    eventually: 't > duration("7m36s") && nodes["worker-1"].ready == "True" && !has(nodes["worker-1"].spec.taints)'
    between: [7m56s500ms, 8m13s]
  - name: the Terminating go, and the StatefulSet's pod comes again
    eventually: 't > duration("7m36s") && pods.terminating().size() == 0 && podsOf("sts").ready().size() == 4'
    between: [7m57s, 8m13s]
  - {name: nothing moves back, finally: 'podsOf("web").on("worker-1").size() == 0 && !pods.exists(p, p.metadata.name == "bare")'}
