# kubectl get --raw shows an object in the version that the URL names.
ksim: 1
name: raw-other-versions
cluster: {topology: single, workers: 1}
steps:
  - {at: 10s, run: kubectl create deployment web --image nginx && kubectl autoscale deployment web --max 3}
  - after: 1s
    run: kubectl get --raw /apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/web
    output: '"apiVersion":"autoscaling/v1".*"targetCPUUtilizationPercentage":80'
  - after: 1s
    run: kubectl get --raw '/apis/events.k8s.io/v1/namespaces/default/events?fieldSelector=regarding.kind=Deployment'
    output: '"note":"Scaled up replica set web-'
