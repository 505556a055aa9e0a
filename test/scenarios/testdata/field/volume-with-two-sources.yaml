# A volume with both emptyDir and hostPath is refused.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go validateVolumeSource.
ksim: 1
name: volume-with-two-sources
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      containers: [{name: c, image: nginx}]
      volumes: [{name: v, emptyDir: {}, hostPath: {path: /d}}]
    END
  exit: 1
  output: may not specify more than 1 volume type
