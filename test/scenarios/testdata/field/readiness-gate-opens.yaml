# A kubelet syncs a pod as soon as the condition of a readiness gate changes.
ksim: 1
name: readiness-gate-opens
duration: 1m
cluster: {controlPlanes: 1, workers: 1}
steps:
  - at: 0s
    run: |
      kubectl run web --image nginx --overrides '{"spec":{"readinessGates":[{"conditionType":"example.com/lb"}]}}'
      gate() { kubectl patch pod web --subresource status -p '{"status":{"conditions":[{"type":"example.com/lb","status":"'$1'"}]}}'; }
  - {at: 30s, run: gate True && kubectl wait pod/web --for condition=Ready --timeout 3s}
  - {at: 40s, run: gate False && kubectl wait pod/web --for condition=Ready=false --timeout 3s}
