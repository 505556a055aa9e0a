# Report 35 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/98656
ksim: 1
name: quota-and-backoff
title: A ReplicaSet that a quota has refused tries again only long after there is room
cluster: {kubernetes: v1.19.2, controlPlanes: 1, workers: 1}
duration: 4m
manifests:
  - |
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: memory}
    spec: {hard: {requests.memory: 150Mi}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
      template:
        metadata: {labels: {app: web}, annotations: {container.ksim.dev/web: stops=never}}
        spec:
          terminationGracePeriodSeconds: 90
          containers: [{name: web, image: "nginx:1.18", resources: {requests: {memory: 64Mi}}}]
steps:
  - {at: 10s, run: "kubectl set image deployment/web web=nginx:1.19"}
  - {at: 1m, run: kubectl get events, output: 'FailedCreate .*exceeded quota: memory'}
expect:
  - {name: the old pod is gone, eventually: 'podsOf("web").size() == 1', between: [1m40s, 1m55s]}
  - {name: the new one comes a minute later, eventually: 'podsOf("web").size() == 2', again: true, between: [2m45s, 3m10s]}
