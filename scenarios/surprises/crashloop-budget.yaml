ksim: 1
name: crashloop-budget
title: A worker is drained while an application on it keeps crashing
level: intermediate
claims: [C07]
lesson: |
  Both pods of this application keep crashing. They serve no users, yet draining their node still hangs.

  The PodDisruptionBudget (PDB) requires one healthy pod, and there is none. So it allows no eviction, not even of a
  broken pod: that could interrupt its recovery. The default for `unhealthyPodEvictionPolicy` is `IfHealthyBudget`:
  broken pods may be evicted only while the PDB is satisfied.

  Set `unhealthyPodEvictionPolicy: AlwaysAllow` in your PDBs (available since v1.27). Then pods that are running but not
  ready can always be evicted, and healthy pods are as protected as before. In older releases, delete the broken pod
  with `kubectl delete pod`: PDBs apply only to evictions.
duration: 6m
try: [workers=1]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: api
    spec:
      replicas: 2
      selector:
        matchLabels: {app: api}
      template:
        metadata:
          labels: {app: api}
        spec:
          containers:
            - name: api
              image: busybox
              command: [sh, -c, "sleep 3; exit 1"]     # a wrong setting, for example
              readinessProbe:
                httpGet: {path: /healthz, port: 80}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: api
    spec:
      minAvailable: 1
      selector:
        matchLabels: {app: api}

steps:
  - name: both pods keep crashing
    at: 2m
    run: kubectl get pods -o wide
    output: CrashLoopBackOff|Error
  - name: their node is drained
    after: 1s
    run: kubectl drain worker-1 --timeout=1m
    exit: 1
    output: Cannot evict pod as it would violate the pod's disruption budget
  - name: the PDB is changed to allow evicting unhealthy pods
    at: 4m
    run: |
      kubectl patch pdb api -p '{"spec": {"unhealthyPodEvictionPolicy": "AlwaysAllow"}}'
      kubectl drain worker-1 --timeout=1m
    output: node/worker-1 drained

expect:
  - name: the broken pod is not evicted
    always: podsOf("api").on("worker-1").size() == 1 && podsOf("api").terminating().size() == 0 && nodes["worker-1"].spec.unschedulable
    between: [2m2s, 4m]
  - name: with AlwaysAllow it is evicted
    eventually: podsOf("api").on("worker-1").size() == 0
    between: [4m, 4m40s]
  - name: the PDB allows no evictions
    always: pdbs.all(b, b.status.disruptionsAllowed == 0)
    between: [1m, 4m]
    steady: true

questions:
  - before: their node is drained
    ask: Both pods of an application keep crashing, and its PDB requires one healthy pod. What does the drain do with them?
    choices:
      - it evicts them at once because they do not work anyway
      - it cannot evict them
      - it evicts them at their next crash
    answer: 2
    shown: the broken pod is not evicted
    at: 50s
    holds:
      - podsOf("api").on("worker-1").size() == 0
      - podsOf("api").on("worker-1").size() == 1
      - podsOf("api").on("worker-1").size() == 0
    because: |
      The PDB is not satisfied, so it allows no evictions at all, unless its unhealthyPodEvictionPolicy is AlwaysAllow.
