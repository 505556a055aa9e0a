# A pod with dnsPolicy None and no dnsConfig is refused.
# Source: seen with the real programs of v1.34.3; pkg/apis/core/validation/validation.go validatePodDNSConfig.
ksim: 1
name: dns-policy-none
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
      dnsPolicy: None
    END
  exit: 1
  output: must provide `dnsConfig` when `dnsPolicy` is None
