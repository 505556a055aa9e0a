# A finalizer without a domain is refused on a ConfigMap.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go validateKubeFinalizerName.
ksim: 1
name: finalizer-without-domain
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: x, finalizers: [cleanup]}
    END
  exit: 1
  output: neither a standard finalizer name nor is it fully qualified
