# Report 40 of docs/trials/reports.md: https://github.com/linkerd/linkerd2/issues/1480
ksim: 1
name: sidecar-without-a-request
title: An autoscaler cannot work when one container of the pods has no CPU request
cluster: {kubernetes: v1.11, controlPlanes: 1, workers: 1}
duration: 4m
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers:
            - {name: web, image: nginx, resources: {requests: {cpu: 100m}}}
            - {name: proxy, image: example.com/proxy}
steps:
  - {at: 1s, run: "kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml"}
  - {run: kubectl autoscale deployment web --cpu-percent=50 --min=1 --max=5}
  - at: 3m
    run: kubectl describe hpa web
    output: 'ScalingActive +False +FailedGetResourceMetric +the HPA was unable to compute the replica count: missing request for cpu on container proxy in pod default/web-'
expect:
  - {name: nothing is scaled, always: 'podsOf("web").size() == 1'}
