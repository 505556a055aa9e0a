ksim: 1
name: node-deleted
duration: 10m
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
        metadata: {labels: {app: web}}
        spec:
          affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}
          containers: [{name: c, image: nginx}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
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
  - {name: delete, at: 1m, run: kubectl delete node worker-1}
  - {name: restart, at: 5m, run: fault kill kubelet@worker-1}
expect:
  - {name: PodGC, eventually: 'pods.on("worker-1").size() == 0', between: [1m40s, 2m25s]}
  - {name: it stays away, always: '!("worker-1" in nodes)', between: [1m01s, 4m59s]}
  - {name: comes back when its kubelet has been restarted, always: '"worker-1" in nodes', between: [5m20s, 10m]}
  - {name: nobody replaces the bare pod, finally: '!pods.exists(p, p.metadata.name == "bare") && podsOf("web").ready().size() == 3 && podsOf("agent").ready().size() == 3'}
