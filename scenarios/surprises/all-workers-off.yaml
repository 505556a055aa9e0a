ksim: 1
name: all-workers-off
title: All workers lose power, and the only control plane node keeps running
level: advanced
lesson: |
  When one machine dies, its pods are evicted after six minutes. When all workers die, most of their pods are not
  evicted, however long you wait.

  The controller manager looks at each zone (here the whole cluster is one). If at least three nodes and at least 55% of
  them are NotReady (`--unhealthy-zone-threshold`), it assumes that the network or the power has failed, and in a zone
  of up to 50 nodes it stops evicting. At most one worker loses its pods: the one that became NotReady first.

  So `kubectl get pods` shows running pods on machines without power. When the power is back, they restart on the same
  nodes.

  Do not wait for the cluster to repair this. The number of control plane nodes matters, too: see `workers-off-three-masters`.
duration: 13m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 3

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 6
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28

steps:
  - name: all three workers lose power
    at: 1m
    run: fault crash role/worker
  - name: nine minutes later
    at: 10m
    run: |
      kubectl get nodes
      kubectl get pods -o wide
  - name: the power is back
    at: 10m30s
    run: fault start role/worker

expect:
  - name: all workers are NotReady
    eventually: '["worker-1", "worker-2", "worker-3"].all(w, nodes[w].ready == "Unknown")'
    between: [1m38s, 2m2s]
  - name: after nine minutes at least four of six pods are not marked for deletion
    at: 10m
    that: podsOf("web").filter(p, p.status.phase == "Running").size() - podsOf("web").terminating().size() >= 4 && podsOf("web").ready().size() == 0
  - name: when power returns, they restart on the same nodes
    eventually: podsOf("web").ready().filter(p, p.status.containerStatuses[0].restartCount == 1).size() >= 4
    between: [10m50s, 12m]

questions:
  - before: all three workers lose power
    ask: >-
      All three workers lose power; the only control plane node keeps running. How many of their six pods are marked for
      deletion in the next nine minutes?
    choices: [all six, "none, or those of one worker", as many as fit on the control plane node]
    answer: 2
    shown: after nine minutes at least four of six pods are not marked for deletion
    at: 9m
    holds:
      - podsOf("web").terminating().size() == 6
      - podsOf("web").terminating().size() <= 2
      - podsOf("web").on("cp-1").size() > 0
    because: |
      With three of four nodes NotReady, the controller manager assumes a problem that evictions cannot fix, and stops
      evicting.

stage:
  steps:
    - {step: event/zonestatechanged, lesson: true}
    - step: do/nine-minutes-later
      reason: The pods have not been evicted. They still show as Running, because only their kubelets update that status.
