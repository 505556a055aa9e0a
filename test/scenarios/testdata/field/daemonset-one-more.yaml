ksim: 1
name: daemonset-one-more
title: On a dead node an update is stuck; v1.21 to v1.30 replace one healthy pod as well, v1.20 and before all of them
params: {v: v1.27, max: 1, updated: 1, status: 124}
# also: v=v1.21
# also: v=v1.30
# also: v=v1.31 updated=0
# also: v=v1.20 updated=3 status=0
cluster: {kubernetes: "${v}", topology: single, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: ${max}}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: agent, image: "fluentd:1.15"}]}
steps:
  - {at: 1m, run: fault crash worker-2}
  - {at: 8m, run: kubectl set image daemonset/agent agent=fluentd:1.16}
  - at: 9m
    run: timeout 60 kubectl rollout status daemonset/agent
    exit: ${status}
  - at: 12m
    run: |
      kubectl get daemonset agent
      kubectl get pods -o wide
  - {at: 13m, run: fault start worker-2}
duration: 16m
expect:
  - name: so many healthy pods are replaced
    at: 12m
    that: podsOf("agent").filter(p, p.spec.containers[0].image == "fluentd:1.16").size() == ${updated}
  - name: when the machine is back the update goes on
    finally: podsOf("agent").filter(p, p.spec.containers[0].image == "fluentd:1.16").ready().size() == 4
