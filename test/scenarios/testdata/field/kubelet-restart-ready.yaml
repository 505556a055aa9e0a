ksim: 1
name: kubelet-restart-ready
title: a kubelet restarts, and its healthy pods drop out of their Service for a moment
params: {v: v1.31}
# also: v=v1.34
# also: v=v1.20
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers:
            - name: web
              image: nginx
              ports: [{containerPort: 80}]
              readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 10}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic:
  - {name: web, service: web, every: 100ms}
steps:
  - at: 1m
    run: |
      kubectl get pods -w &
      kubectl get endpoints web -w &
      N=$(kubectl get pods -l app=web -o jsonpath='{.items[0].spec.nodeName}')
      ssh $N systemctl restart kubelet
      sleep 40
      kill %1 %2
duration: 3m
expect:
  - name: its only endpoint is lost for a moment
    eventually: podsOf("web").ready().size() == 0
    between: [1m, 1m20s]
  - name: and comes back with the first probe
    finally: podsOf("web").ready().size() == 1
