ksim: 1
name: still-running
title: "A machine has been dead for four minutes: what does kubectl say about its pod?"
level: beginner
claims: [C01]
lesson: |
  The STATUS and READY columns of `kubectl get pods` show what the node's kubelet last reported. A dead machine reports
  nothing, so they stay at `Running` and `1/1`.

  The control plane records what it knows somewhere else. About 50 s after the last heartbeat it marks the node
  NotReady, and sets the pod's `Ready` condition to False. Services look at this condition and stop sending requests to
  the pod.

  So check the nodes first, with `kubectl get nodes`; `kubectl get pods -o wide` shows which pods are on a dead one. To
  see the condition itself, use the command in the last step, or `kubectl describe pod NAME`. An alert that counts the
  pods in the Running phase notices nothing here.
duration: 6m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata:
      name: shop
    spec:
      nodeName: worker-1
      containers:
        - name: shop
          image: shop:1.4

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the pod says Running
    at: 5m
    run: kubectl get pods -o wide
    output: 1/1 .*Running
  - name: its node is NotReady
    after: 1s
    run: kubectl get nodes
    output: worker-1 +NotReady
  - name: its Ready condition is False
    after: 1s
    run: >-
      kubectl get pod shop -o custom-columns='NAME:.metadata.name,PHASE:.status.phase,READY:.status.conditions[?(@.type=="Ready")].status'
    output: Running +False

expect:
  - name: the node is marked NotReady
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 2m2s]
  - name: then the pod counts as not ready
    eventually: pods.on("worker-1").exists(p, p.metadata.name == "shop") && !pods.ready().exists(p, p.metadata.name == "shop")
    between: [1m38s, 2m2s]
  - name: kubectl says Running for a pod on a dead machine
    at: 5m
    that: pods.exists(p, p.metadata.name == "shop" && p.status.phase == "Running" && p.status.containerStatuses[0].ready) && !machines["worker-1"].up

questions:
  - before: the pod says Running
    ask: worker-1 has been without power for four minutes. What does kubectl get pods show for the pod that ran on it?
    choices: ["Running, 1/1", "Running, 0/1", Unknown, Terminating]
    answer: 1
    shown: kubectl says Running for a pod on a dead machine
    prints: ['1/1 +Running', '0/1 +Running', 'Unknown', 'Terminating']
    because: |
      Both columns show the kubelet's last report, and the kubelet on a dead machine cannot correct it.

stage:
  steps:
    - step: do/its-ready-condition-is-false
      reason: The controller manager has set it, because the node is NotReady.
