# Eviction honors a PodDisruptionBudget with an empty selector from v1.27.7 and from v1.28.3.
ksim: 1
name: empty-pdb-selector-1-27-7
cluster: {kubernetes: v1.27.7, topology: single, workers: 1}
steps:
  - run: |
      kubectl run p --image nginx
      kubectl apply -f - <<EOF
      {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: all}, spec: {minAvailable: 1, selector: {}}}
      EOF
  - {after: 30s, run: kubectl drain worker-1 --force --pod-selector run=p --timeout 20s 2>&1, exit: 1, output: Cannot evict}
