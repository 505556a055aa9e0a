ksim: 1
name: out-of-service
duration: 11m
cluster: {topology: single, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 4
      podManagementPolicy: OrderedReady
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}
          containers: [{name: c, image: postgres}]
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: par}
    spec:
      serviceName: par
      replicas: 4
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: par}}
      template:
        metadata: {labels: {app: par}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: par}}}]}}
          containers: [{name: c, image: postgres}]
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: fluentd}]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - name: taint
    at: 8m
    run: |
      cat > node.yaml <<X
      apiVersion: v1
      kind: Node
      metadata: {name: worker-1}
      spec: {taints: [{key: node.kubernetes.io/out-of-service, value: nodeshutdown, effect: NoExecute}, {key: node.kubernetes.io/unreachable, effect: NoSchedule}, {key: node.kubernetes.io/unreachable, effect: NoExecute}]}
      X
      kubectl apply -f node.yaml
expect:
  - {name: sets wait for the object, always: 'podsOf("db").size() == 4 && podsOf("par").size() == 4', between: [10s, 8m]}
  - {name: both pods are forced out within a PodGC loop, eventually: 'pods.on("worker-1").filter(p, p.metadata.name.startsWith("db") || p.metadata.name.startsWith("par")).size() == 0', between: [8m, 8m25s]}
