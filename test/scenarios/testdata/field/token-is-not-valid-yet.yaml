# An API server allows a minute of clock skew at both ends of a ServiceAccount token's lifetime.
ksim: 1
name: token-is-not-valid-yet
duration: 15m
cluster: {controlPlanes: 3, workers: 1}
steps:
  - at: 0s
    run: |
      fault skew-clock cp-1 3m
      token=$(kubectl --server https://cp-1:6443 create token default --duration 10m)
      status() { curl -sk -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" https://$1:6443/api; }
  - {at: 10s, run: status cp-1, output: '200'}
  - {at: 1m50s, run: status cp-2, output: '401'}
  - {at: 2m10s, run: status cp-2, output: '200'}
  - {at: 13m50s, run: status cp-2, output: '200'}
  - {at: 14m20s, run: status cp-2, output: '401'}
