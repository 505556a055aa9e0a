# A ResourceQuota for request.cpu (without the s) is refused.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go ValidateResourceQuotaResourceName.
ksim: 1
name: quota-for-a-misspelt-resource
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: x}
    spec: {hard: {request.cpu: 1}}
    END
  exit: 1
  output: must be a standard resource for quota
