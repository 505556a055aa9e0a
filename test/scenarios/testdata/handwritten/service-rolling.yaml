ksim: 1
name: service-rolling
title: Without a readiness probe a rolling update sends requests to what is not there yet
duration: 6m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations: {container.ksim.dev/c: "stops=5s"}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
traffic: [{name: web, service: web, every: 50ms, from: worker-2}]
files:
  admin:
    blind.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 3
        selector: {matchLabels: {app: web}}
        template:
          metadata:
            labels: {app: web}
            annotations: {container.ksim.dev/c: "ready=8s stops=5s"}
          spec:
            topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
            containers: [{name: c, image: "nginx:2", ports: [{containerPort: 80}]}]
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: web}
      spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
    probed.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 3
        selector: {matchLabels: {app: web}}
        template:
          metadata:
            labels: {app: web}
            annotations: {container.ksim.dev/c: "ready=8s stops=5s"}
          spec:
            topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
            containers: [{name: c, image: "nginx:3", ports: [{containerPort: 80}], readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 1}}]
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: web}
      spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
steps:
  - {name: update without a probe, at: 1m, run: kubectl apply -f blind.yaml}
  - {name: update with a probe, at: 3m, run: kubectl apply -f probed.yaml}
expect:
  - {name: pods are ready as soon as they run, at: 1m7s, that: 'podsOf("web").filter(p, p.metadata.deletionTimestamp == null).ready().size() == 3 || podsOf("web").ready().size() >= 3'}
  - {name: and nobody answers, at: 1m6s, that: '!traffic["web"].up'}
  - {name: for seconds, at: 2m, that: 'traffic["web"].longestOutage > duration("3s") && traffic["web"].longestOutage < duration("10s")'}
  - {name: with a probe not one request is lost, at: 3m, that: 'traffic["web"].failed > 60 && traffic["web"].failed < 200'}
  - {name: as many as before, finally: 'traffic["web"].failed > 60 && traffic["web"].failed < 200 && traffic["web"].longestOutage < duration("10s")'}
  - {name: the last probe is fine all through the second update, always: 'traffic["web"].up', between: [2m50s, 6m]}
