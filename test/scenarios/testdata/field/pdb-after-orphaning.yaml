# A PDB is computed again when its pods lose their owner. Without an owner no pods are expected, and no disruption is allowed.
# Source: seen with the real programs of v1.34.3; pkg/controller/disruption/disruption.go updatePod.
ksim: 1
name: pdb-after-orphaning
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: x}
    spec:
      selector: {matchLabels: {app: x}}
      template:
        metadata: {labels: {app: x}, annotations: {container.ksim.dev/c: stops=100ms}}
        spec: {containers: [{name: c, image: nginx}]}
      replicas: 2
    END
- after: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: x}
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: x}}}
    END
- {after: 20s, run: 'kubectl get pdb x -o jsonpath=''[{.status.disruptionsAllowed}]''', output: '\[1\]'}
- {after: 1s, run: kubectl delete statefulset x --cascade=orphan}
- {after: 10s, run: 'kubectl get pdb x -o jsonpath=''[{.status.expectedPods} {.status.disruptionsAllowed}]''', output: '\[0 0\]'}
