# Report 26 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/123918
ksim: 1
name: scale-down-hangs
title: A StatefulSet does not remove a pod that is ready but not yet available
params: {release: v1.29, left: 2}
# also: release=v1.34 left=1
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 3m
files:
  admin:
    /root/web.yaml: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: web}
      spec:
        replicas: 2
        minReadySeconds: 30
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: web, image: nginx}]}
steps:
  - {at: 1s, run: kubectl apply -f /root/web.yaml}
  - {when: 'podsOf("web").ready().size() == 2', run: "sleep 2; kubectl scale statefulset web --replicas=1"}
  - {name: the second pod is still there, after: 15s, run: kubectl get pods | grep -c Running, output: '^${left}$'}
expect:
  - {name: the first one stays, finally: 'pods.exists(p, p.metadata.name == "web-0")'}
