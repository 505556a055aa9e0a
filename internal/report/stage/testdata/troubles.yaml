ksim: 1
name: troubles
title: A bit of everything that the stage can show
params: {topology: stacked-3, workers: 3, replicas: 4}
duration: 2m30s

cluster:
  topology: ${topology}
  workers: ${workers}
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: ${replicas}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          tolerations:
            - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 20}
          containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec:
      type: NodePort
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: visitors, service: web, every: 1s, timeout: 1s}
  - {name: writes, api: write, every: 2s}

steps:
  - name: a pod that fits nowhere is created
    at: 10s
    run: |
      kubectl run homeless --image nginx:1.28 --overrides '{"spec": {"nodeSelector": {"disk": "none"}}}'
      kubectl get pods -o wide
  - name: worker-1 loses power
    at: 20s
    run: fault crash worker-1
  - name: worker-2 is cut off
    at: 25s
    run: fault isolate worker-2
  - name: the leader of etcd loses power
    at: 2m
    run: fault crash etcd/leader
