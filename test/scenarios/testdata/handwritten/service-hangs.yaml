ksim: 1
name: service-hangs
title: A server that hangs is asked until its liveness probe has failed three times
duration: 5m
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations: {container.ksim.dev/c: "healthy=2m"}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}], livenessProbe: {httpGet: {path: /, port: 80}}}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic: [{name: web, service: web, every: 200ms, timeout: 3s}]
expect:
  - {name: it answers, at: 1m50s, that: 'traffic["web"].failed == 0'}
  - {name: then it does not, eventually: 'traffic["web"].failed > 0', between: [1m55s, 2m5s]}
  - {name: until it is restarted, finally: 'traffic["web"].longestOutage > duration("19s") && traffic["web"].longestOutage < duration("35s")'}
