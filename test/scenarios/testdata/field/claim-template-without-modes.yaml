# A StatefulSet whose claim template has no accessModes is refused.
# Source: seen with the real programs of v1.34.3; pkg/apis/apps/validation/validation.go.
ksim: 1
name: claim-template-without-modes
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: x}
    spec:
      selector: {matchLabels: {app: x}}
      template:
        metadata: {labels: {app: x}, annotations: {container.ksim.dev/c: stops=100ms}}
        spec: {containers: [{name: c, image: nginx}]}
      volumeClaimTemplates: [{metadata: {name: d}, spec: {resources: {requests: {storage: 1Gi}}}}]
    END
  exit: 1
  output: at least 1 access mode is required
