ksim: 1
name: service-frozen
title: Without a control plane a dead backend keeps getting requests
duration: 12m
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
traffic: [{name: web, service: web, every: 200ms, timeout: 2s, from: worker-2}]
steps:
  - {name: the master dies, at: 1m, run: fault crash cp-1}
  - {name: a worker dies, at: 2m, run: fault crash worker-1}
  - {name: the proxy is restarted, at: 4m, run: fault kill kube-proxy@worker-2}
  - {name: the master returns, at: 8m, run: fault start cp-1}
expect:
  - {name: the Service works without a master, always: 'traffic["web"].failed == 0', between: [1m, 2m]}
  - {name: a third of six minutes fails, at: 8m, that: 'traffic["web"].failed > 500 && traffic["web"].failed < 700'}
  - {name: and never all, finally: 'traffic["web"].longestOutage < duration("20s")'}
  - {name: the slices have not changed meanwhile, always: 'endpointslices.exists(s, s.metadata.name.startsWith("web-") && s.endpoints.all(e, e.conditions.ready))', between: [10s, 8m]}
  - {name: a grace period after the master is back it ends, eventually: 'endpointslices.exists(s, s.metadata.name.startsWith("web-") && s.endpoints.exists(e, !e.conditions.ready))', between: [9m10s, 10m30s]}
  - {name: all is well again, always: 'traffic["web"].up', between: [10m33s, 12m]}
