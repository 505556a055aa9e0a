ksim: 1
name: workers-off-three-masters
title: All workers lose power, and three control plane nodes keep running
level: advanced
lesson: |
  This is `all-workers-off` with two more control plane nodes, and the result is the opposite: all six pods are marked
  for deletion.

  The controller manager stops evicting when three or more nodes, at least 55%, are NotReady. Control plane nodes count,
  too. With one of them, three of four nodes are lost: 75%. With three, it is three of six: 50%, which is not enough. So
  the workers are tainted, one every 10 s (`--node-eviction-rate`), and 300 s later their pods are evicted.

  When the power is back, new pods take the place of the old ones, and most land on the worker that is Ready first. The
  data in the `emptyDir` volumes of the old pods is lost.

  Count all your nodes to find out which outcome to expect in your cluster. To exclude control plane nodes from the
  count, give them the label `node.kubernetes.io/exclude-disruption`.
duration: 13m

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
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
  - name: all six pods are marked for deletion, one worker after another
    eventually: podsOf("web").terminating().size() == 6
    between: [6m50s, 7m30s]
  - name: their replacements cannot be scheduled
    at: 10m
    that: podsOf("web").pending().size() == 6
  - name: when the power is back, six new pods start
    eventually: podsOf("web").ready().filter(p, p.status.containerStatuses[0].restartCount == 0).size() == 6
    again: true
    between: [10m50s, 12m]

questions:
  - before: all three workers lose power
    ask: >-
      With one control plane node, almost no pods were evicted when three workers were lost. Now there are three control
      plane nodes. How many of the six pods are marked for deletion?
    choices: [all six, "none, or those of one worker", "none, because they do not fit on any other node"]
    answer: 1
    shown: all six pods are marked for deletion, one worker after another
    at: 8m50s
    holds:
      - podsOf("web").terminating().size() == 6
      - podsOf("web").terminating().size() <= 2
      - podsOf("web").terminating().size() == 0
    because: |
      Three of six nodes are NotReady. That is less than 55%, so evictions continue as usual.
