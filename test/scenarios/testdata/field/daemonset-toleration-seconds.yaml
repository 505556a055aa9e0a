# The DaemonSet controller replaces a template's toleration for lost nodes with its own, which has no time limit
# (pkg/controller/daemon/util AddOrUpdateDaemonPodTolerations).
ksim: 1
name: daemonset-toleration-seconds
cluster: {controlPlanes: 1, workers: 1}
duration: 10s
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec:
          tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]
          containers: [{name: agent, image: nginx}]
expect:
  - {name: no toleration ends, finally: 'podsOf("agent").exists(p, p.spec.tolerations.all(x, !has(x.tolerationSeconds)))'}
