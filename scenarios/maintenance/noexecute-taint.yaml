ksim: 1
name: noexecute-taint
title: A worker gets a NoExecute taint
level: intermediate
claims: [C07]
lesson: |
  `kubectl taint` with the NoExecute effect looks like a quick way to empty a worker: every pod that does not tolerate
  the taint is deleted. But it is not a drain. A drain asks the API server to evict each pod, and a PodDisruptionBudget
  (PDB) can block the eviction. Here the pods are simply deleted, all at the same time.

  The PDB for `web` allows one unavailable pod. But two of four are deleted at once, and half of the application is
  unavailable for 15 s, until the new pods are ready. The same happens when a node is lost: its pods are also removed by
  a taint.

  To empty a worker, use `kubectl drain` (see the scenario `budget`). Use taints to reserve nodes for certain pods, and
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
  - name: the PDB allows one disruption
    at: 50s
    run: kubectl get pdb
  - name: worker-1 gets a taint
    at: 1m
    run: kubectl taint nodes worker-1 repair=now:NoExecute
  - name: two pods are unavailable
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
      Two of web's four pods run on worker-1, and its PDB sets maxUnavailable: 1. worker-1 gets a NoExecute taint. What
      happens?
    choices:
      - its pods are deleted one after another, as the PDB requires
      - both pods are deleted at once
      - its pods keep running, and only new pods are kept off the node
    answer: 2
    shown: both pods on worker-1 are deleted
    at: 5s
    holds:
      - podsOf("web").on("worker-1").size() == 1
      - podsOf("web").on("worker-1").size() == 0
      - podsOf("web").on("worker-1").size() == 2
    because: |
      PDBs apply only when a pod is evicted through the API, as kubectl drain does. The taint eviction controller
      deletes pods directly.
