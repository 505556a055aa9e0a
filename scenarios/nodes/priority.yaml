ksim: 1
name: priority
title: A worker dies, and there is no room for everything that ran on it
level: intermediate
claims: [C02]
lesson: |
  After a failure there may not be room for all pods. Without priorities, the new pods stay Pending, however important
  they are, because the other pods were there first.

  A PriorityClass changes that. `web` has priority 1000 and `report` has none, which means 0. When no worker has room
  for the new `web` pod, the scheduler deletes a pod with a lower priority to make room: this is called preemption. The
  `report` pod waits instead.

  Give the pods that users need a higher priority before the first failure. Then the cluster needs less spare capacity,
  because a failure only holds up work that can wait. A preempted pod gets its grace period, but PodDisruptionBudgets
  are respected only on a best-effort basis.
duration: 9m

cluster:
  topology: single
  workers: 3      # each with 4 CPUs

manifests:
  - |
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata:
      name: important
    value: 1000
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 3
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          priorityClassName: important
          containers:
            - name: web
              image: nginx:1.28
              resources:
                requests: {cpu: 1500m}
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: report
    spec:
      replicas: 3
      selector:
        matchLabels: {app: report}
      template:
        metadata:
          labels: {app: report}
        spec:
          containers:
            - name: report
              image: report:1
              resources:
                requests: {cpu: 1500m}

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: web has all its pods, and two report pods are Pending
    at: 8m
    run: kubectl get pods -o wide

expect:
  - name: the lost web pod is replaced
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [6m38s, 7m5s]
  - name: report has one pod left, and two wait
    always: podsOf("report").ready().size() == 1 && podsOf("report").pending().size() == 2
    between: [7m5s, 9m]

questions:
  - before: worker-1 loses power
    ask: |
      Three workers have room for two pods each. web and report have three pods each, and web has the higher priority.
      worker-1 dies. How many pods of each can serve requests seven minutes later?
    choices: [3 web and 1 report, 2 web and 2 report, 3 web and 3 report]
    answer: 1
    shown: report has one pod left, and two wait
    at: 7m
    holds:
      - podsOf("web").ready().size() == 3 && podsOf("report").ready().size() == 1
      - podsOf("web").ready().size() == 2 && podsOf("report").ready().size() == 2
      - podsOf("web").ready().size() == 3 && podsOf("report").ready().size() == 3
    because: |
      There is room for four of the six pods. The scheduler preempts a running report pod to make room for the new web
      pod.

stage:
  steps:
    - {step: preempted/report, lesson: true}
    - step: do/web-has-all-its-pods-and-two-report-pods-are-pending
      reason: The Terminating pods were on worker-1. Their 1/1 is the last thing that its kubelet reported.
