ksim: 1
name: service-partition
title: Two workers that cannot reach each other - nobody else notices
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
  - {name: from-2, service: web, every: 100ms, timeout: 2s, from: worker-2}
  - {name: from-3, service: web, every: 100ms, timeout: 2s, from: worker-3}
  - {name: cut-off, service: web, every: 100ms, timeout: 2s, from: worker-1}
steps:
  - {name: cut, at: 1m, run: fault partition worker-2 worker-1}
  - {name: healed, at: 2m, run: fault heal}
  - {name: worker-1 is alone, at: 3m, run: fault isolate worker-1}
expect:
  - {name: a third of a minute, at: 2m30s, that: 'traffic["from-2"].failed > 150 && traffic["from-2"].failed < 250 && traffic["cut-off"].failed > 150'}
  - {name: others do not notice, at: 2m30s, that: 'traffic["from-3"].failed == 0'}
  - {name: all nodes are fine, always: 'nodes.all(n, nodes[n].ready == "True")', between: [0s, 3m]}
  - {name: alone it reaches its own pod, at: 6m, that: 'traffic["cut-off"].ok > 600 && traffic["cut-off"].longestOutage < duration("5s")'}
  - {name: and goes on to ask for the two others, at: 6m, that: 'traffic["cut-off"].failed > 1200'}
  - {name: which lost it a grace period later, at: 6m, that: 'traffic["from-3"].failed > 100 && traffic["from-3"].failed < 250 && traffic["from-3"].up'}
