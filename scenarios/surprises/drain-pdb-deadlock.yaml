ksim: 1
name: drain-pdb-deadlock
title: Two workers are drained, one after the other
level: intermediate
claims: [C07]
lesson: |
  A PodDisruptionBudget (PDB) says how many pods must stay healthy while others are evicted voluntarily. Here it
  requires one of two cache pods.

  The first drain evicts one cache. Its replacement cannot be scheduled: the drained worker is unschedulable until
  `kubectl uncordon`, and the two caches must not share a machine. From then on only one cache is healthy, the PDB
  allows no evictions, and the second drain retries every 5 s, forever.

  This does not resolve itself, because each side waits for the other. Uncordon the first worker, wait until its cache
  is ready, and the second drain succeeds.

  So finish one worker before you start on the next, check `kubectl get pdb` before a drain, and give the drain a
  `--timeout`.
duration: 7m
try: [workers=4]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: cache
    spec:
      replicas: 2
      selector:
        matchLabels: {app: cache}
      template:
        metadata:
          labels: {app: cache}
        spec:
          affinity:          # never two on one machine
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {app: cache}
          containers:
            - name: cache
              image: redis:8
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: cache
    spec:
      minAvailable: 1
      selector:
        matchLabels: {app: cache}

steps:
  - name: worker-1 is drained
    at: 30s
    run: kubectl drain worker-1
  - name: then worker-2
    at: 1m
    run: kubectl drain worker-2 --timeout=3m
    exit: 1
    output: Cannot evict pod as it would violate the pod's disruption budget
  - name: the PDB allows no evictions
    after: 1s
    run: |
      kubectl get pdb
      kubectl get pods -o wide
  - name: worker-1 is uncordoned, and worker-2 can be drained
    at: 5m
    run: |
      kubectl uncordon worker-1
      sleep 10
      kubectl drain worker-2 --timeout=1m

expect:
  - name: the replacement cache cannot be scheduled
    always: podsOf("cache").pending().size() == 1
    between: [31s, 5m]
  - name: so the other one is not evicted
    always: podsOf("cache").on("worker-2").ready().size() == 1
    between: [1m, 5m]
    steady: true
  - name: after the uncordon it is evicted
    eventually: podsOf("cache").on("worker-2").size() == 0
    between: [5m, 5m30s]

questions:
  - before: then worker-2
    ask: worker-1 is empty and still cordoned. One of two caches must stay healthy. What does the drain of worker-2 do?
    choices:
      - it evicts the cache, since there are two and the PDB requires only one
      - it keeps retrying, and never evicts the cache
      - it waits a minute for the first cache, and then evicts the second one
    answer: 2
    shown: so the other one is not evicted
    at: 2m30s
    holds:
      - podsOf("cache").on("worker-2").size() == 0
      - podsOf("cache").on("worker-2").size() == 1
      - podsOf("cache").on("worker-2").size() == 0
    because: |
      The first cache is Pending, because no node is allowed to run it. So only one is healthy, and the PDB protects it.
