# The ControllerRevisions of a StatefulSet have the label controller.kubernetes.io/hash, unlike those of a DaemonSet.
# Source: seen with the real programs of v1.34.3; pkg/controller/history/controller_history.go.
ksim: 1
name: hash-label-of-a-revision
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
- {after: 10s, run: kubectl get controllerrevisions -l controller.kubernetes.io/hash -o name, output: controllerrevision.apps/x-}
