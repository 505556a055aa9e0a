ksim: 1
name: no-room
title: A worker dies, and the others are almost full
level: beginner
claims: [C02]
lesson: |
  When a worker dies, the ReplicaSet creates new pods to replace the lost ones. That does not mean that they will run.
  The scheduler needs a node with enough room. If there is none, the pods stay Pending until there is, for minutes or
  for days.

  What counts is what pods request, not what they use. Each pod here requests 1.5 CPUs (`resources.requests`). Two of
  them fit on a worker with four CPUs. A third does not, however idle the worker is.

  Keep enough spare capacity to lose one worker, or a whole zone if that could fail. `kubectl describe node` shows how
  much is taken under "Allocated resources". A `PriorityClass` decides which pods give way when there is not enough
  room.
duration: 12m

cluster:
  topology: single
  workers:
    - {name: worker-1, cpu: 4}
    - {name: worker-2, cpu: 4}
    - {name: worker-3, cpu: 4}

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
              resources:
                requests: {cpu: 1500m}

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: two new pods are Pending
    at: 8m
    run: kubectl get pods -o wide
  - name: worker-2 has one CPU left
    after: 10s
    run: kubectl describe node worker-2 | grep -A 5 Allocated
  - name: worker-1 is switched on again
    at: 10m
    run: fault start worker-1

expect:
  - name: two new pods are created
    eventually: podsOf("web").terminating().size() == 2 && podsOf("web").pending().size() == 2
    between: [6m38s, 7m]
  - name: no node takes them
    always: podsOf("web").pending().size() == 2 && podsOf("web").ready().size() == 4
    between: [7m, 10m]
  - name: they run when worker-1 is back
    eventually: podsOf("web").on("worker-1").ready().size() == 2 && podsOf("web").size() == 6
    again: true
    between: [10m15s, 10m45s]

questions:
  - before: worker-1 loses power
    ask: |
      Three workers have 4 CPUs each. Six pods request 1.5 CPUs each, and use almost nothing. worker-1 dies with two of
      them. How many pods can serve requests eight minutes later?
    choices: [six, five, four]
    answer: 3
    shown: no node takes them
    at: 8m
    holds:
      - podsOf("web").ready().size() == 6
      - podsOf("web").ready().size() == 5
      - podsOf("web").ready().size() == 4
    because: |
      On each of the other workers, 3 of 4 CPUs are taken. The scheduler counts what pods request, not what they use.

stage:
  steps:
    - step: do/two-new-pods-are-pending
      reason: The Terminating pods were on worker-1. Their 1/1 is the last thing that its kubelet reported.
