ksim: 1
name: scheduling-rules
duration: 3m
cluster:
  topology: single
  workers:
    - {name: w1, zone: a, cpu: 2, memory: 4Gi}
    - {name: w2, zone: a, cpu: 2, memory: 4Gi}
    - {name: w3, zone: b, cpu: 2, memory: 4Gi, labels: {disk: ssd}, taints: ["gpu=yes:NoSchedule"]}
files:
  admin:
    odd.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: foreign}
      spec:
        schedulerName: my-scheduler
        containers: [{name: c, image: nginx}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: gated}
      spec:
        schedulingGates: [{name: example.com/wait}]
        containers: [{name: c, image: nginx}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: direct}
      spec:
        nodeName: w3
        containers: [{name: c, image: nginx}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: tolerant}
      spec:
        nodeSelector: {disk: ssd}
        tolerations: [{key: gpu, operator: Exists}]
        containers: [{name: c, image: nginx}]
    ungated.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: gated}
      spec:
        schedulingGates: []
        containers: [{name: c, image: nginx}]
    ports.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: ports}
      spec:
        replicas: 3
        selector: {matchLabels: {app: ports}}
        template:
          metadata: {labels: {app: ports}}
          spec:
            containers: [{name: c, image: nginx, ports: [{containerPort: 80, hostPort: 8080}]}]
    spread.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: spread}
      spec:
        replicas: 3
        selector: {matchLabels: {app: spread}}
        template:
          metadata: {labels: {app: spread}}
          spec:
            topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              whenUnsatisfiable: DoNotSchedule
              labelSelector: {matchLabels: {app: spread}}
            containers: [{name: c, image: nginx}]
    apart.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: apart}
      spec:
        replicas: 2
        selector: {matchLabels: {app: apart}}
        template:
          metadata: {labels: {app: apart}}
          spec:
            affinity:
              podAntiAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: apart}}}
            containers: [{name: c, image: nginx}]
steps:
  - {name: odd ones, at: 10s, run: kubectl apply -f odd.yaml}
  - {name: gated pods say so, at: 15s, run: kubectl get pod gated, output: SchedulingGated}
  - {name: ports, at: 20s, run: kubectl apply -f ports.yaml}
  - {name: spread, at: 30s, run: kubectl apply -f spread.yaml}
  - {name: cordon, at: 35s, run: kubectl cordon w2}
  - {name: apart, at: 40s, run: kubectl apply -f apart.yaml}
  - {name: ungated, at: 1m, run: kubectl apply -f ungated.yaml}
  - {name: uncordon, at: 1m30s, run: kubectl uncordon w2}
expect:
  - {name: nobody schedules for another scheduler, always: 'pods.exists(p, p.metadata.name == "foreign" && !has(p.spec.nodeName))', between: [11s, 3m]}
  - {name: and nobody says anything, never: 'events.exists(e, e.involvedObject.name == "foreign")'}
  - {name: a node's name needs no scheduler and no toleration, eventually: 'pods.on("w3").exists(p, p.metadata.name == "direct" && p.status.phase == "Running")', between: [10s, 13s]}
  - {name: a toleration opens the node, eventually: 'pods.on("w3").exists(p, p.metadata.name == "tolerant")', between: [10s, 11s]}
  - {name: each port of a node is taken once, finally: 'podsOf("ports").pending().size() == 1 && pods.on("w3").all(p, !p.metadata.name.startsWith("ports"))'}
  - {name: why, at: 25s, that: 'podsOf("ports").pending().all(p, p.status.conditions.exists(c, c.type == "PodScheduled" && c.message.startsWith("0/4 nodes are available: 2 node(s) didn''t have free ports for the requested pod ports, 2 node(s) had untolerated taint(s).")))'}
  # zone b is a domain though none of its nodes can be used, so zone a takes one
  - {name: a tainted zone counts as a domain, finally: 'podsOf("spread").pending().size() == 2'}
  - {name: only one of those apart finds a node, at: 1m25s, that: 'podsOf("apart").pending().size() == 1'}
  - {name: until the other is uncordoned, eventually: 'podsOf("apart").ready().size() == 2', between: [1m30s, 1m34s]}
  - {name: a gated pod waits, always: 'pods.exists(p, p.metadata.name == "gated" && !has(p.spec.nodeName))', between: [11s, 59s]}
  - {name: for its gates, eventually: 'pods.exists(p, p.metadata.name == "gated" && has(p.spec.nodeName))', between: [1m, 1m1s]}
