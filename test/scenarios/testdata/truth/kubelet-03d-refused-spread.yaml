ksim: 1
name: kubelet-03d-refused-spread
title: How long nodes take to recover from an API that was away
# Recorded on four nodes after 100, 170 and 240 s of refusal: the lease 0.4-6.7 s, Ready=True 10-49 s, the pod watch
# 6-94 s after the return. A kubelet that runs for more than two minutes begins its back-offs anew.
duration: 10m
params:
  away: 100s
cluster: {topology: single, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: ds}
    spec:
      selector: {matchLabels: {app: ds}}
      template:
        metadata: {labels: {app: ds}}
        spec: {containers: [{name: c, image: "app:1"}]}
steps:
  - {name: the API refuses, at: 3m, run: "fault partition worker-1,worker-2,worker-3,worker-4 cp-1 --reject"}
  - {name: the API is back, after: "${away}", run: fault heal}
  - {name: all nodes are Ready within 72 s, when: 'nodes.all(n, nodes[n].ready == "True")', timeout: 72s, run: kubectl get nodes}
  - {name: all pods within 60 s more, when: 'podsOf("ds").ready().size() == 4', timeout: 60s, run: kubectl get pods}
expect:
  - {name: all are Unknown, eventually: 'nodes.filter(n, nodes[n].ready == "Unknown").size() == 4', between: [3m39s600ms, 3m55s200ms]}
  - {name: nobody is evicted, never: pods.terminating().size() > 0}
  - {name: and no container was touched, finally: 'podsOf("ds").all(p, p.status.containerStatuses[0].restartCount == 0)'}
