ksim: 1
name: rollout-node-down
title: A new version is rolled out while a worker is down
level: intermediate
lesson: |
  With `maxUnavailable: 1`, one pod may be unavailable during a rollout. The pod on the dead worker already is. The
  rollout deletes that pod first, as it is not ready anyway, and creates a new one. But three pods that must not share a
  node need three workers, and there are only two. The new pod stays Pending, and no other old pod may be removed.

  So one dead worker blocks the whole rollout, perhaps just when the new version is urgent. Two pods of the old version
  still serve users.

  A rollout considers only which pods are ready, not why the others are not. Check `kubectl get nodes` before you look
  for a bug in the new version. Give such an application one more worker than it has replicas, or use `preferred`
  anti-affinity.
duration: 8m
try: [workers=4]

cluster:
  topology: single
  workers: 3

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: shop
    spec:
      replicas: 3
      progressDeadlineSeconds: 120
      strategy:
        rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
        spec:
          affinity:          # two of them never share a node
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {app: shop}
          containers:
            - name: shop
              image: shop:1

steps:
  - name: worker-3 loses power
    at: 1m
    run: fault crash worker-3
  - name: a new version is rolled out
    at: 2m30s
    run: kubectl set image deployment/shop shop=shop:2
  - name: after two minutes the rollout is marked as failed
    after: 1s
    run: kubectl rollout status deployment/shop
    exit: 1
    output: exceeded its progress deadline
  - name: the new pod is Pending, and two old ones are running
    after: 1s
    run: kubectl get pods -o wide
  - name: worker-3 is switched on again
    at: 5m
    run: fault start worker-3

expect:
  - name: the new pod cannot be scheduled
    always: podsOf("shop").pending().size() == 1 && podsOf("shop").ready().size() == 2
    between: [2m31s, 5m]
  - name: the rollout finishes when worker-3 is back
    eventually: podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 3
    between: [5m20s, 6m]

questions:
  - before: a new version is rolled out
    ask: |
      Three pods must not share a node. One of the three workers is down when a new version is rolled out, with
      maxUnavailable: 1. How many pods of the new version are running two minutes later?
    choices: [three, two, none]
    answer: 3
    shown: the new pod cannot be scheduled
    at: 2m
    holds:
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 3
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 2
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 0
    because: |
      One pod may be unavailable, and the one on the dead worker already is. So the old ones on the other workers stay,
      and leave no room for new ones.

stage:
  steps:
    - step: do/the-new-pod-is-pending-and-two-old-ones-are-running
      deciding: ' Pending '
      reason: Anti-affinity keeps it off the two workers that are left, because each has an old pod.
