# Endpoints with a host name as an address are refused.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go validateEndpointSubsets.
ksim: 1
name: endpoints-with-a-name
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Endpoints
    metadata: {name: x}
    subsets: [{addresses: [{ip: db.example.com}], ports: [{port: 5432}]}]
    END
  exit: 1
  output: must be a valid IP address
