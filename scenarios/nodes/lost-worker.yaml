ksim: 1
name: lost-worker
title: A worker loses power, and stays off
level: beginner
claims: [C01, C02]
lesson: |
  A dead machine cannot report its death. The controller manager has to conclude it from silence, and it waits twice.

  1. Each kubelet sends a heartbeat every 10 s. After 50 s without one (`--node-monitor-grace-period`), the node becomes
     NotReady and gets a taint, a mark that drives pods away.
  2. Each pod tolerates that taint for 300 s (`tolerationSeconds`). Then it is evicted, and its ReplicaSet creates a new
     pod on another node.

  All this time the API lists the dead pod as Running, because that is what its kubelet reported last. After the
  eviction it stays Terminating, because only that kubelet can confirm that it has stopped.

  So check `kubectl get nodes` before you believe `kubectl get pods`.
duration: 7m30s
try: [tolerationSeconds=60]

cluster:
  topology: single
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the API still lists its pod as Running
    at: 2m30s
    run: kubectl get pods -o wide
    output: Running .* worker-1
  - name: the old pod stays Terminating
    at: 7m10s
    run: kubectl get pods -o wide
    output: Terminating .* worker-1

expect:
  - name: worker-1 is NotReady 50 s after its last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 1m58s]
  - name: the API lists the dead pod as Running for five more minutes
    always: '!machines["worker-1"].up && podsOf("web").on("worker-1").exists(p, p.status.phase == "Running") && podsOf("web").terminating().size() == 0'
    between: [1m1s, 6m38s]
  - name: the pod is replaced on another worker
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [6m38s, 7m]
  - name: the old pod stays Terminating
    finally: podsOf("web").on("worker-1").terminating().size() == 1

questions:
  - before: worker-1 loses power
    ask: worker-1 runs one of web's three pods, and loses power now. When is that pod replaced?
    choices: [at once, after about 50 seconds, after about 6 minutes, never]
    times: [0s, 50s, 6m, ~]
    answer: 3
    shown: the pod is replaced on another worker
    because: |
      Two waits add up: the node becomes NotReady 50 s after its last heartbeat, and then the pod tolerates that for
      another 300 s.

stage:
  steps:
    - {step: normal/heartbeats, lesson: true}
    - {step: do/worker-1-loses-power, lesson: true}
    - {step: not-ready/worker-1, lesson: true}
    - {step: do/the-api-still-lists-its-pod-as-running, lesson: true}
    - {step: tolerated/worker-1, lesson: true}
    - {step: evicted/web, lesson: true}
    - {step: replaced/web, lesson: true}
