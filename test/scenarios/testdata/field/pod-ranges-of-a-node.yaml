# The podCIDR and podCIDRs of a Node mirror each other.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/v1/conversion.go.
ksim: 1
name: pod-ranges-of-a-node
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Node
    metadata: {name: r}
    spec: {podCIDR: 10.244.7.0/24}
    END
- {after: 1s, run: 'kubectl get node r -o jsonpath=''[{.spec.podCIDRs[0]}]''', output: '\[10.244.7.0/24\]'}
