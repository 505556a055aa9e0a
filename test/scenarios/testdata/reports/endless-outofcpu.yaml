# Report 29 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/89007
ksim: 1
name: endless-outofcpu
title: A Deployment with nodeName creates pods without end when they do not fit
cluster: {kubernetes: v1.17.3, controlPlanes: 1, workers: [{name: worker-1, cpu: 2}]}
duration: 30s
steps:
  - at: 1s
    run: |
      kubectl create deployment web --image=nginx --dry-run -o json |
        jq '.spec.template.spec |= (.nodeName = "worker-1" | .containers[0].resources.limits.cpu = "8")' | kubectl create -f -
  - {at: 25s, run: kubectl get pods, output: '(?s)(OutOfcpu.*){10}'}
expect:
  - {name: none runs, never: 'podsOf("web").running().size() > 0'}
