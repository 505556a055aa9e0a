ksim: 1
name: two-budgets
title: Two PodDisruptionBudgets select the same pods
level: intermediate
claims: [C07]
lesson: |
  Four pods are ready, and each of the two PodDisruptionBudgets (PDBs) requires only one. Either one alone would allow
  the drain. Together they block it.

  The API server has to record each eviction in the pod's PDB, and it can do this for only one PDB. If a pod matches
  more than one, it refuses with an error, however many pods are healthy. So `kubectl drain` gives up at once, and so do
  autoscalers that want to remove the machine.

  Often you have written one of the PDBs yourself, and the other one comes with a Helm chart or an operator.

  Find out which PDBs select a pod (`kubectl describe pdb` shows their selectors), and delete all but one.
duration: 3m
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
      name: shop
    spec:
      replicas: 4
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop, team: web}
        spec:
          containers:
            - name: shop
              image: shop:1
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: shop
    spec:
      minAvailable: 1
      selector:
        matchLabels: {app: shop}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: team-web
    spec:
      minAvailable: 1
      selector:
        matchLabels: {team: web}

steps:
  - name: worker-1 is drained
    at: 20s
    run: kubectl drain worker-1 --timeout=30s
    exit: 1
    output: more than one PodDisruptionBudget
  - name: one PDB is deleted
    at: 1m30s
    run: |
      kubectl delete pdb team-web
      kubectl drain worker-1 --timeout=30s
    output: node/worker-1 drained

expect:
  - name: all four pods are ready
    at: 19s
    that: podsOf("shop").ready().size() == 4
    steady: true
  - name: no pod leaves worker-1
    always: podsOf("shop").on("worker-1").ready().size() == 2 && nodes["worker-1"].spec.unschedulable
    between: [25s, 1m30s]
  - name: with only one PDB, the pods are evicted
    eventually: podsOf("shop").on("worker-1").size() == 0 && podsOf("shop").on("worker-2").ready().size() == 4
    between: [1m30s, 1m50s]

questions:
  - before: worker-1 is drained
    ask: Four pods are ready. Two PDBs select them, and each requires one healthy pod. How many pods can the drain evict?
    choices: [three, two, none]
    answer: 3
    shown: no pod leaves worker-1
    at: 40s
    holds:
      - podsOf("shop").on("worker-1").size() == 0
      - podsOf("shop").on("worker-1").size() == 0
      - podsOf("shop").on("worker-1").size() == 2
    because: |
      The API server can record an eviction in only one PDB. If a pod matches two, it refuses with an error.
