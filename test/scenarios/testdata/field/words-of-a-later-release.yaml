# In v1.34, the Events of a StatefulSet say 'create Pod', in lower case.
# Source: seen with the real programs of v1.34.3; pkg/controller/statefulset/stateful_pod_control.go.
ksim: 1
name: words-of-a-later-release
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
    END
- {after: 10s, run: kubectl get events, output: create Pod x-0 in StatefulSet x successful}
