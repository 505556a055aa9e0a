ksim: 1
name: drain-flags
title: What drain's flags do to pods that do not stop by themselves, and to a budget that allows nothing
duration: 4m
params: {v: v1.36, api: policy/v1}
# also: v=v1.20 api=policy/v1beta1
cluster: {kubernetes: "${v}", topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: slow, labels: {app: slow}, annotations: {container.ksim.dev/c: stops=never}}
    spec: {nodeName: worker-1, terminationGracePeriodSeconds: 20, containers: [{name: c, image: x}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: free, labels: {app: free}, annotations: {container.ksim.dev/c: stops=never}}
    spec: {nodeName: worker-1, terminationGracePeriodSeconds: 300, containers: [{name: c, image: x}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: kept, labels: {app: kept}, annotations: {container.ksim.dev/c: stops=never}}
    spec: {nodeName: worker-1, terminationGracePeriodSeconds: 300, containers: [{name: c, image: x}]}
    ---
    apiVersion: ${api}
    kind: PodDisruptionBudget
    metadata: {name: kept}
    spec: {minAvailable: 1, selector: {matchLabels: {app: kept}}}
steps:
  - name: one pod is evicted, and drain waits for it as long as it may
    at: 1m
    run: before=$(date +%s); kubectl drain worker-1 --force --pod-selector app=slow --timeout=10s; echo waited $(($(date +%s) - before)) s
    output: waited 1[01] s
  - {name: five seconds instead of five minutes, at: 1m20s, run: kubectl drain worker-1 --force --pod-selector app=free --grace-period=5}
  - {name: the budget refuses, at: 2m, run: kubectl drain worker-1 --force --timeout=10s, exit: 1}
  - {name: the budget is not asked, at: 3m, run: kubectl drain worker-1 --force --disable-eviction --grace-period=5}
expect:
  - name: a pod has its own time unless drain says otherwise
    eventually: '!pods.exists(p, p.metadata.name == "slow")'
    between: [1m20s, 1m23s]
  - name: with --grace-period it has that
    eventually: '!pods.exists(p, p.metadata.name == "free")'
    between: [1m25s, 1m28s]
  - name: the last one is deleted only without its budget
    eventually: pods.exists(p, p.metadata.name == "kept" && has(p.metadata.deletionTimestamp))
    between: [3m, 3m1s]
  - name: and has five seconds, too
    eventually: '!pods.exists(p, p.metadata.name == "kept")'
    between: [3m5s, 3m8s]
