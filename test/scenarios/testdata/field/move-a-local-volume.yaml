# The nodeAffinity of a PersistentVolume is immutable.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go ValidatePersistentVolumeUpdate.
ksim: 1
name: move-a-local-volume
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: m}
    spec:
      capacity: {storage: 1Gi}
      accessModes: [ReadWriteOnce]
      storageClassName: disks
      local: {path: /d}
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: NotIn, values: [a]}]}]}}
    END
- {after: 1s, run: 'kubectl patch pv m --type json -p ''[{"op":"replace","path":"/spec/nodeAffinity/required/nodeSelectorTerms/0/matchExpressions/0/values/0","value":"b"}]''', exit: 1, output: field is immutable}
