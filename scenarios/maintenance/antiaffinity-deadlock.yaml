ksim: 1
name: antiaffinity-deadlock
title: A rollout of three pods that must not share a node
level: intermediate
lesson: |
  Three replicas must not share a node (`podAntiAffinity`, required), and there are three workers. All is well until a
  new version is rolled out.

  By default a rollout may create one extra pod (`maxSurge: 25%` of three, rounded up to 1), and no pod may be
  unavailable (`maxUnavailable: 25%` of three, rounded down to 0). So the new pod comes first. It cannot be scheduled on
  any node, and no old pod may be removed before the new one is ready. Each waits for the other. Users notice nothing:
  the old version keeps running.

  `maxSurge: 0` with `maxUnavailable: 1` reverses the order: first an old pod is removed, then the new one takes its
  node. It also helps to have one more worker than replicas, or to use `preferred` anti-affinity, which is not a hard
  requirement.
duration: 6m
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
  - name: the new version is rolled out
    at: 1m
    run: kubectl set image deployment/shop shop=shop:2
  - name: after two minutes the rollout is marked as failed
    after: 1s
    run: kubectl rollout status deployment/shop
    exit: 1
    output: exceeded its progress deadline
  - name: the new pod is Pending
    after: 1s
    run: kubectl get pods -o wide
  - name: the rollout may now remove an old pod first
    at: 4m
    run: |
      kubectl patch deployment shop --patch '{"spec": {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}}'
      kubectl rollout status deployment/shop | tail -1

expect:
  - name: the new pod is Pending, and no old one is removed
    always: podsOf("shop").pending().size() == 1 && podsOf("shop").ready().size() == 3
    between: [1m1s, 4m]
  - name: the rollout then finishes in a few seconds
    eventually: podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 3
    between: [4m, 4m20s]

questions:
  - before: the new version is rolled out
    ask: |
      Three pods that must not share a node run on three workers. A new version is rolled out, with the default
      strategy. What happens?
    choices:
      - the pods are replaced one after another
      - all pods are replaced at once
      - the new pod waits for a node, and nothing else happens
    answer: 3
    shown: the new pod is Pending, and no old one is removed
    at: 2m30s
    holds:
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 3
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:2").size() == 3
      - podsOf("shop").ready().filter(p, p.spec.containers[0].image == "shop:1").size() == 3 && podsOf("shop").pending().size() == 1
    because: |
      With three replicas, the default is to start one new pod first, and to keep all the old ones until it is ready.
      But every node already has one.
