ksim: 1
name: not-rebalanced
title: A worker returns after a failure, and then the other one fails
level: beginner
claims: [C05]
lesson: |
  Two replicas on two workers survive the loss of one worker: the lost pod is replaced on the other one. But when the
  first worker returns, it stays empty. The scheduler chooses a node for each pod once, when the pod is new, and nothing
  moves it later.

  `kubectl get nodes` shows that every node is Ready, and all looks well. But both replicas are now on one worker. If it
  fails, the application is down for almost six minutes, until the pods are replaced.

  So after a failure, check where the pods are, with `kubectl get pods -o wide`.
  `kubectl rollout restart deployment web` replaces all `web` pods, one after another, and the scheduler spreads the new
  ones over all workers. The descheduler, a separate project, can do this regularly.
duration: 18m

cluster:
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: users, service: web, from: cp-1}

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: worker-1 is switched on again
    at: 8m
    run: fault start worker-1
  - name: all nodes are Ready
    at: 10m
    run: kubectl get nodes
  - name: both pods are on worker-2
    after: 5s
    run: kubectl get pods -o wide
  - name: worker-2 loses power
    at: 11m
    run: fault crash worker-2

expect:
  - name: the lost pod is replaced on worker-2
    eventually: podsOf("web").on("worker-2").ready().size() == 2
    between: [6m38s, 7m]
  - name: worker-1 is back and stays empty
    at: 10m30s
    that: nodes["worker-1"].ready == "True" && podsOf("web").on("worker-2").ready().size() == 2
  - name: the second failure causes an outage
    finally: traffic["users"].longestOutage > duration("5m30s") && traffic["users"].longestOutage < duration("6m10s")
  - name: the outage ends when both pods are replaced on worker-1
    eventually: podsOf("web").on("worker-1").ready().size() == 2
    between: [16m38s, 17m]

questions:
  - before: both pods are on worker-2
    ask: |
      worker-1 was off for seven minutes and is Ready again. web has two replicas. Where do they run?
    choices: [one on each worker, both on worker-2, both on worker-1]
    answer: 2
    shown: worker-1 is back and stays empty
    at: 0s
    holds:
      - podsOf("web").on("worker-1").ready().size() == 1 && podsOf("web").on("worker-2").ready().size() == 1
      - podsOf("web").on("worker-2").ready().size() == 2
      - podsOf("web").on("worker-1").ready().size() == 2
    because: The lost pod was replaced on worker-2 while worker-1 was off, and nothing moves a running pod.
  - before: worker-2 loses power
    ask: worker-2 loses power now. How long is web down for its users?
    choices: [a few seconds, about 50 seconds, almost six minutes, until worker-2 is back]
    times: [5s, 50s, 6m, ~]
    answer: 3
    shown: the outage ends when both pods are replaced on worker-1
    because: |
      Both pods are lost at once. They are replaced only after the node has been NotReady for 300 s, and it takes 50 s
      to become NotReady.
