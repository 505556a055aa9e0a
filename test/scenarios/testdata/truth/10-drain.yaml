ksim: 1
name: 10-drain
title: Nodes are drained with and without flags, against a budget, and without a kubelet
# Recorded: a blocked eviction is tried again each 5 s; --timeout=23s ends after 25.1 s, at the next try; a budget that is
# relaxed after 12 s lets the drain end after 17.3 s; a node without a kubelet is given up after exactly --timeout=75s.
duration: 8m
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
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor,
              labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 4, selector: {matchLabels: {app: web}}}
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
    metadata: {name: bare2}
    spec: {nodeName: worker-2, containers: [{name: c, image: nginx}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: bare-ed}
    spec: {nodeName: worker-2, containers: [{name: c, image: nginx}], volumes: [{name: e, emptyDir: {}}]}
files:
  admin:
    relaxed.yaml: |
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: web}
      spec: {minAvailable: 3, selector: {matchLabels: {app: web}}}
steps:
  - name: there is no such node
    at: 10s
    run: kubectl drain nosuchnode
    exit: 1
    output: 'Error from server \(NotFound\): nodes "nosuchnode" not found$'
  - name: no flags
    after: 0s
    run: kubectl drain worker-2
    exit: 1
    output: |-
      ^node/worker-2 cordoned
      error: unable to drain node "worker-2" due to error: \[cannot delete Pods with local storage \(use --delete-emptydir-data to override\): default/bare-ed, cannot delete Pods that declare no controller \(use --force to override\): default/bare2, cannot delete DaemonSet-managed Pods \(use --ignore-daemonsets to ignore\): default/ds-\w+\], continuing command...
      There are pending nodes to be drained:
       worker-2
      cannot delete Pods with local storage .*
      cannot delete Pods that declare no controller .*
      cannot delete DaemonSet-managed Pods .*$
  - name: each flag allows one thing
    after: 0s
    run: kubectl drain worker-2 --ignore-daemonsets --delete-emptydir-data
    exit: 1
    output: '^error: .* cannot delete Pods that declare no controller \(use --force to override\): default/bare-ed, default/bare2, continuing command...$'
  - {name: pods may come again, after: 0s, run: kubectl uncordon worker-2, output: ^node/worker-2 uncordoned$}
  - name: a rehearsal meets the budget too
    after: 0s
    run: kubectl drain worker-2 --ignore-daemonsets --force --delete-emptydir-data --dry-run=server --timeout=12s
    exit: 1
    output: '^node/worker-2 cordoned \(server dry run\)\n(evicting pod default/[-\w]+ \(server dry run\)\n){6}Warning: '
  - name: the budget is in the way
    at: 40s
    run: kubectl drain worker-2 --ignore-daemonsets --force --delete-emptydir-data --timeout=23s
    exit: 1
    output: |-
      error when evicting pods/"web-\w+-\w+" -n "default" \(will retry after 5s\): Cannot evict pod as it would violate the pod's disruption budget.
      There are pending pods in node "worker-2" when an error occurred: error when evicting pods/"web-\w+-\w+" -n "default": global timeout reached: 23s
      pod/web-\w+-\w+
      error: unable to drain node "worker-2" due to error: .*: global timeout reached: 23s, continuing command...
      There are pending nodes to be drained:
       worker-2
      error when evicting pods/"web-\w+-\w+" -n "default": global timeout reached: 23s$
  - {name: the administrator gives in, after: 0s, run: kubectl uncordon worker-2}
  - name: the drain is patient
    at: 1m40s
    background: true
    run: kubectl drain worker-2 --ignore-daemonsets && kubectl uncordon worker-2
    output: '^node/worker-2 cordoned\n(evicting pod default/web-\w+-\w+\n){4}pod/web-\w+-\w+ evicted\nnode/worker-2 drained$'
  - {name: the budget is relaxed, at: 1m52s, run: kubectl apply -f relaxed.yaml}
  - {name: worker-4 loses power, at: 3m, run: fault crash worker-4}
  - name: nobody there can say that the pods have ended
    after: 1s
    run: kubectl drain worker-4 --ignore-daemonsets --timeout=75s
    exit: 1
    output: '^error when waiting for pod "web-\w+-\w+" in namespace "default" to terminate: context deadline exceeded$'
  - {name: given up, after: 0s, run: kubectl uncordon worker-4}
  - name: who has been going for long need not be waited for
    at: 5m
    run: kubectl drain worker-4 --ignore-daemonsets --timeout=20s --skip-wait-for-delete-timeout=5
    output: '^node/worker-4 cordoned\nnode/worker-4 drained\nWarning: ignoring DaemonSet-managed Pods: default/ds-\w+$'
expect:
  - {name: a refused drain evicts nobody, always: 'pods.on("worker-2").running().size() == 4 && pods.terminating().size() == 0', between: [0s, 40s]}
  - {name: what no budget guards goes (2.3 s), eventually: 't > duration("40s") && pods.on("worker-2").size() == 2', between: [40s, 41s500ms]}
  - {name: the time-out of 23 s is noticed at the next try (25.1 s), eventually: 't > duration("41s") && !has(nodes["worker-2"].spec.unschedulable)', between: [1m5s, 1m5s400ms]}
  - {name: drained at the try after the budget allows it (17.3 s), eventually: 't > duration("1m41s") && !has(nodes["worker-2"].spec.unschedulable)', between: [1m55s900ms, 1m57s500ms]}
  - {name: a time-out while waiting is exact (75.3 s), eventually: 't > duration("3m2s") && !has(nodes["worker-4"].spec.unschedulable)', between: [4m16s, 4m16s400ms]}
  - {name: bare pods do not come back, finally: '!pods.exists(p, p.metadata.name.startsWith("bare"))'}
