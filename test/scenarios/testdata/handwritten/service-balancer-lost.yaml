ksim: 1
name: service-balancer-lost
title: No node is heard of, no endpoint is ready - and kube-proxy has not heard of that either
duration: 8m
cluster: {topology: stacked, workers: 3}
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
traffic: [{name: web, service: web, every: 200ms, from: worker-2}]
steps:
  - {name: the balancer dies, at: 1m, run: fault crash lb-1}
  - {name: it is back, at: 5m, run: fault start lb-1}
expect:
  - {name: all workers are lost, at: 3m, that: 'nodes["worker-1"].ready == "Unknown" && nodes["worker-2"].ready == "Unknown" && nodes["worker-3"].ready == "Unknown"'}
  - {name: no endpoint is ready, at: 3m, that: 'endpointslices.exists(s, s.metadata.name.startsWith("web-") && s.endpoints.all(e, !e.conditions.ready))'}
  - {name: every container runs, always: '["worker-1", "worker-2", "worker-3"].all(m, machines[m].containers.exists(c, c.pod.startsWith("web-") && c.running))'}
  - {name: and the Service works, always: 'traffic["web"].failed == 0', between: [10s, 5m]}
  - {name: "it is never missed for long", finally: 'traffic["web"].up && traffic["web"].longestOutage < duration("30s")'}
