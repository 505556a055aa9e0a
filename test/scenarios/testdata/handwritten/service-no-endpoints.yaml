ksim: 1
name: service-no-endpoints
title: Nothing behind a Service - requests are refused at once, not left waiting
duration: 5m
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations: {container.ksim.dev/c: ""}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic:
  - {name: web, service: web, every: 100ms, from: worker-2}
  - {name: late, service: late, every: 100ms, from: worker-2}
files:
  admin:
    late.yaml: |
      apiVersion: v1
      kind: Service
      metadata: {name: late}
      spec: {selector: {app: web}, ports: [{port: 8080, targetPort: 80}]}
    wrong.yaml: |
      apiVersion: v1
      kind: Service
      metadata: {name: late}
      spec: {selector: {app: web}, ports: [{port: 8080, targetPort: 8080}]}
steps:
  - {name: none, at: 1m, run: kubectl scale deployment web --replicas 0}
  - {name: two, at: 2m, run: kubectl scale deployment web --replicas 2}
  - {name: a second Service, at: 3m, run: kubectl apply -f late.yaml}
  - {name: it asks for the wrong port, at: 4m, run: kubectl apply -f wrong.yaml}
expect:
  - {name: refused, eventually: 'traffic["web"].failed > 0', between: [1m, 1m2s]}
  - {name: down, always: '!traffic["web"].up', between: [1m5s, 2m]}
  - {name: a minute, at: 3m, that: 'traffic["web"].failed > 580 && traffic["web"].failed < 620 && traffic["web"].up'}
  - {name: what is not there fails, at: 3m, that: 'traffic["late"].ok == 0 && traffic["late"].failed > 1750'}
  - {name: then it works, eventually: 'traffic["late"].up', between: [3m, 3m3s]}
  - {name: the outage was as long as it was not there, at: 3m30s, that: 'traffic["late"].longestOutage > duration("2m57s")'}
  - {name: nobody listens at the wrong port, always: '!traffic["late"].up', between: [4m3s, 5m]}
