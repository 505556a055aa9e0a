ksim: 1
name: terminal-phase
title: up to v1.26 a deleted pod that restarts always says Running until it is gone
params: {v: v1.24}
# also: v=v1.20
# also: v=v1.26
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 1
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: db, image: postgres}]}
steps:
  - {at: 1m, run: "fault crash $(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')"}
  - {at: 8m, run: fault start role/worker}
  - {at: 10m, run: kubectl get events --field-selector involvedObject.kind=StatefulSet}
duration: 11m
expect:
  - name: no pod that is being deleted has a terminal phase
    never: pods.terminating().exists(p, p.status.phase == "Failed" || p.status.phase == "Succeeded")
  - name: the StatefulSet does not speak of a failed pod
    finally: '!events.exists(e, e.reason == "RecreatingFailedPod")'
