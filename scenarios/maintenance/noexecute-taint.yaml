ksim: 1
name: noexecute-taint
title: A worker gets a taint with the effect NoExecute
level: intermediate
claims: [C07]
lesson: |
  `kubectl taint` with the effect NoExecute looks like a quick way to empty a worker: every pod that does not tolerate
  the taint is deleted. But it is not a drain. A drain asks the API server to evict each pod, and a PodDisruptionBudget
  can refuse. Here the pods are simply deleted, all at the same time.

  The budget of `web` allows one missing pod. But two of four are deleted at once, and half of the application is
  missing for 15 s, until the new pods are ready. The same happens when a node is lost: then, too, a taint drives the
  pods away.

  To empty a worker use `kubectl drain` (see the scenario `budget`). Use taints to reserve nodes for certain pods, and
  set them before other pods run there.
duration: 4m
try: [workers=1]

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
      replicas: 4
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
          annotations:  # it needs 15 s until it answers
            container.ksim.dev/web: ready=15s
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
              readinessProbe:
                httpGet: {path: /, port: 80}
                periodSeconds: 1
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: web
    spec:
      maxUnavailable: 1
      selector:
        matchLabels: {app: web}

steps:
  - name: one pod of web may be missing
    at: 50s
    run: kubectl get pdb
  - name: worker-1 gets a taint
    at: 1m
    run: kubectl taint nodes worker-1 repair=now:NoExecute
  - name: two pods are missing
    after: 5s
    run: kubectl get pods -o wide

expect:
  - name: both pods on worker-1 are deleted
    eventually: podsOf("web").on("worker-1").size() == 0
    between: [1m, 1m3s]
  - name: only two pods are ready for 15 s
    always: podsOf("web").ready().size() == 2
    between: [1m3s, 1m14s]
  - name: then four are ready on worker-2
    eventually: podsOf("web").on("worker-2").ready().size() == 4
    between: [1m14s, 1m20s]

questions:
  - before: worker-1 gets a taint
    ask: |
      Two of web's four pods run on worker-1, and its budget says maxUnavailable: 1. worker-1 gets a taint with the
      effect NoExecute. What happens?
    choices:
      - its pods are deleted one after another, as the budget demands
      - both pods are deleted at once
      - its pods keep running, and only new ones stay away
    answer: 2
    shown: both pods on worker-1 are deleted
    at: 5s
    holds:
      - podsOf("web").on("worker-1").size() == 1
      - podsOf("web").on("worker-1").size() == 0
      - podsOf("web").on("worker-1").size() == 2
    because: |
      Budgets count only when a pod is evicted through the API, as kubectl drain does. The taint eviction controller
      deletes pods directly.
