ksim: 1
name: service-terminating
title: A pod is told to stop while others are still told of it
duration: 8m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations: {container.ksim.dev/c: "stops=1ms"}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic: [{name: web, service: web, every: 10ms, timeout: 5s, from: worker-3}]
files:
  admin:
    slow.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 4
        selector: {matchLabels: {app: web}}
        template:
          metadata:
            labels: {app: web}
            annotations: {container.ksim.dev/c: "stops=3s"}
          spec:
            topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
            containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: web}
      spec: {selector: {app: web}, ports: [{port: 80}]}
steps:
  - {name: all at once, at: 1m, run: kubectl delete pod -l app=web --wait=false}
  - {name: give them time to stop, at: 2m, run: kubectl apply -f slow.yaml}
  - {name: the same again, at: 4m, run: kubectl delete pod -l app=web --wait=false}
expect:
  - {name: nobody waits for the proxies, at: 1m30s, that: 'traffic["web"].failed > 0 && traffic["web"].longestOutage < duration("5s")'}
  - {name: not even in a rolling update, at: 3m59s, that: 'traffic["web"].failed > 0'}
