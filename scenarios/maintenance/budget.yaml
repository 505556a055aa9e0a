ksim: 1
name: budget
title: A worker is drained, and a PodDisruptionBudget protects its pods
level: intermediate
claims: [C07]
lesson: |
  A drain evicts all pods of a node at the same time. If two of four replicas run there, half of the application is
  unavailable until the new ones are ready.

  A PodDisruptionBudget (PDB) prevents that. `maxUnavailable: 1` says that at most one pod may be unavailable. The first
  eviction is allowed. The second is refused until the first pod's replacement is ready, which takes 15 s here.
  `kubectl drain` retries every 5 s, so you just have to wait.

  A PDB only counts ready pods, so the pods need an accurate readiness probe. It only delays drains and other evictions
  through the API. It cannot prevent a power loss, and rollouts ignore it.
duration: 4m
params: {maxUnavailable: 1}
try: [maxUnavailable=2]

cluster:
  topology: single
  workers: 2
  addons: true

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
      maxUnavailable: ${maxUnavailable}
      selector:
        matchLabels: {app: web}

steps:
  - name: two pods are on worker-1, and the PDB allows one disruption
    at: 50s
    run: |
      kubectl get pods -o wide
      kubectl get pdb
    output: ^web +N/A +1 +1 
  - name: worker-1 is drained
    at: 1m
    run: kubectl drain worker-1 --ignore-daemonsets
    output: Cannot evict pod
  - name: all four pods run on worker-2
    at: 2m
    run: kubectl get pods -o wide
    output: Running .* worker-2

expect:
  - name: first one pod is evicted
    at: 1m10s
    that: podsOf("web").on("worker-1").ready().size() == 1 && podsOf("web").on("worker-2").size() == 3
  - name: the second is evicted once the first is replaced
    eventually: podsOf("web").on("worker-1").size() == 0
    between: [1m15s, 1m24s]
  - name: three pods are ready all the time
    always: podsOf("web").ready().size() >= 3
    between: [30s, 4m]
    steady: true
  - name: in the end all four are on worker-2
    finally: podsOf("web").on("worker-2").ready().size() == 4
  - name: worker-1 accepts no new pods
    finally: nodes["worker-1"].spec.unschedulable

questions:
  - before: worker-1 is drained
    ask: |
      Two of web's four pods run on worker-1, and its PDB sets maxUnavailable: 1. What does the drain do?
    choices:
      - it evicts both pods at once
      - it evicts one, and the other one when the first pod's replacement is ready
      - it evicts one, and gives up
      - it refuses to start
    answer: 2
    shown: the second is evicted once the first is replaced
    at: 10s
    holds:
      - podsOf("web").on("worker-1").size() == 0
      - podsOf("web").on("worker-1").size() == 1 && "kubectl" in machines["admin"].processes
      - podsOf("web").on("worker-1").size() == 1 && !("kubectl" in machines["admin"].processes)
      - podsOf("web").on("worker-1").size() == 2
    because: |
      The API server refuses the second eviction while a pod is unavailable, and kubectl drain retries every 5 s.

stage:
  steps:
    - {step: do/two-pods-are-on-worker-1-and-the-pdb-allows-one-disruption, lesson: true}
    - step: do/worker-1-is-drained
      lesson: true
      sentence: The drain of worker-1 begins.
    - {step: evicted/web, lesson: true}
    - {step: eviction-refused/web, lesson: true}
    - {step: replaced/web, lesson: true}
    - step: shown/the-second-is-evicted-once-the-first-is-replaced
      lesson: true
      sentence: Only now is the second pod evicted.
      reason: kubectl has asked again every 5 s. Now three other pods are ready, as the budget requires.
    - {step: do/all-four-pods-run-on-worker-2, lesson: true}
