# Report 5 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/92960
ksim: 1
name: daemonset-tolerates-for-ever
title: A DaemonSet's own tolerationSeconds for lost nodes do not count
cluster: {kubernetes: v1.18, controlPlanes: 1, workers: 2}
duration: 3m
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
          tolerations:
            - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
            - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
          containers: [{name: agent, image: nginx}]
steps:
  - {at: 10s, run: fault crash worker-1}
expect:
  - {name: the node is lost, finally: 'nodes["worker-1"].ready == "Unknown"'}
  - {name: its pod stays, always: 'podsOf("agent").on("worker-1").size() == 1 && podsOf("agent").terminating().size() == 0'}
