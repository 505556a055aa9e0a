# Report 32 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/95436
ksim: 1
name: started-but-not-ready
title: In v1.19 a pod with a startup probe and no readiness probe becomes ready a minute late
params: {release: v1.19, from: 1m, to: 1m50s}
# also: release=v1.21 from=1s to=20s
# also: release=v1.18.5 from=1s to=10s
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 2m
steps:
  - at: 1s
    run: |
      kubectl create deployment web --image=nginx:alpine --dry-run=client -o json | jq '.spec.template.spec.containers[0] += {
        livenessProbe: {httpGet: {port: 80}, initialDelaySeconds: 10},
        startupProbe: {httpGet: {port: 80}, failureThreshold: 12}}' | kubectl create -f -
expect:
  - {name: it runs soon, eventually: 'podsOf("web").running().size() == 1', between: [1s, 15s]}
  - {name: it is ready much later, eventually: 'podsOf("web").ready().size() == 1', between: ["${from}", "${to}"]}
