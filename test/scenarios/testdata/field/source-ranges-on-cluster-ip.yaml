# The fields of load balancers are refused on a Service of another type.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go ValidateService.
ksim: 1
name: source-ranges-on-cluster-ip
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Service
    metadata: {name: x}
    spec: {selector: {app: x}, ports: [{port: 80}], loadBalancerSourceRanges: [10.0.0.0/8]}
    END
  exit: 1
  output: may only be used when `type` is 'LoadBalancer'
