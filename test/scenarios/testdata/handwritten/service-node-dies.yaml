ksim: 1
name: service-node-dies
title: Until a dead node is noticed, every fourth request goes to it
duration: 4m
cluster: {topology: single, workers: 4}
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
          annotations: {container.ksim.dev/c: ""}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
traffic:
  - {name: web, service: web, every: 100ms, from: worker-2}
  - {name: named, service: "default/web:http", every: 1s, timeout: 2s, from: worker-3}
steps:
  - {name: worker-1 dies, at: 1m, run: fault crash worker-1}
expect:
  - {name: all is well until then, always: 'traffic["web"].failed == 0 && traffic["named"].failed == 0', between: [0s, 1m]}
  - {name: the first time-out, eventually: 'traffic["web"].failed > 0', between: [1m10s, 1m14s]}
  - {name: the pod leaves the slice with the node's readiness, eventually: 'endpointslices.exists(s, s.metadata.name.startsWith("web-") && s.endpoints.exists(e, !e.conditions.ready))', between: [1m40s, 2m]}
  - {name: a quarter of 40 to 60 s of requests, finally: 'traffic["web"].failed > 60 && traffic["web"].failed < 200'}
  - {name: the others were answered at once, finally: 'traffic["web"].longestOutage < duration("3s")'}
  - {name: no request fails that was sent after that, always: 'traffic["web"].up', between: [2m12s, 4m]}
  - {name: and none at all then, finally: 'traffic["web"].ok + traffic["web"].failed > 2370 && traffic["named"].ok > 210'}
