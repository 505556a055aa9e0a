# The current ControllerRevision of a DaemonSet is created again after it was deleted.
# Source: seen with the real programs of v1.34.3; pkg/controller/daemon/daemon_controller.go deleteHistory.
ksim: 1
name: revision-comes-back
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: x}
    spec:
      selector: {matchLabels: {app: x}}
      template:
        metadata: {labels: {app: x}, annotations: {container.ksim.dev/c: stops=100ms}}
        spec: {containers: [{name: c, image: nginx}], nodeSelector: {nowhere: x}}
    END
- {after: 15s, run: kubectl delete controllerrevisions --all --wait=false}
- {after: 10s, run: kubectl get controllerrevisions, output: daemonset.apps/x}
