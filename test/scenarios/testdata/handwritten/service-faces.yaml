ksim: 1
name: service-faces
title: The same two pods through Services that differ in a field
duration: 8m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          affinity:
            nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-1, worker-2]}]}]}}
            podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}
          containers: [{name: c, image: nginx, ports: [{name: http, containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: plain}
    spec: {selector: {app: web}, ports: [{port: 8080, targetPort: http}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: sticky}
    spec: {selector: {app: web}, sessionAffinity: ClientIP, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: early}
    spec: {selector: {app: web}, publishNotReadyAddresses: true, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: misnamed}
    spec: {selector: {app: web}, ports: [{port: 80, targetPort: htpp}]}
traffic:
  - {name: plain, service: plain, every: 200ms, timeout: 1s, from: worker-3}
  - {name: sticky, service: sticky, every: 200ms, timeout: 1s, from: worker-3}
  - {name: early, service: early, every: 200ms, timeout: 1s, from: worker-3}
  - {name: misnamed, service: misnamed, every: 1s, timeout: 1s, from: worker-3}
steps:
  - {name: a node dies, at: 1m, run: fault crash worker-1}
expect:
  - {name: every other request fails, at: 1m30s, that: 'traffic["plain"].failed > 20 && traffic["plain"].longestOutage < duration("10s")'}
  - {name: until the node is known to be lost, always: 'traffic["plain"].up', between: [2m10s, 8m]}
  - name: a client that sticks to a pod loses all or nothing
    at: 1m35s
    that: 'traffic["sticky"].failed == 0 || traffic["sticky"].longestOutage > duration("30s")'
  - {name: addresses that need not be ready stay, at: 6m, that: 'traffic["early"].failed > 2 * traffic["plain"].failed'}
  - {name: a port that no container names leads nowhere, never: 'traffic["misnamed"].ok > 0'}
