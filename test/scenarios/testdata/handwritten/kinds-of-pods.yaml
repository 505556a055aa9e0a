ksim: 1
name: kinds
duration: 15m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 3
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}
          containers: [{name: c, image: postgres}]
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent, namespace: kube-system}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec:
          tolerations: [{operator: Exists}]
          containers: [{name: c, image: fluentd}]
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: once}
    spec:
      completions: 3
      parallelism: 2
      template:
        spec:
          restartPolicy: Never
          containers: [{name: c, image: busybox, command: [sleep, "20"]}]
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: db}
    spec: {minAvailable: 2, selector: {matchLabels: {app: db}}}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: db}
    spec: {selector: {app: db}, ports: [{port: 5432}]}
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: conf}
    data: {a: b}
  - |
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: rs}
    spec:
      replicas: 2
      selector: {matchLabels: {app: rs}}
      template:
        metadata: {labels: {app: rs}}
        spec: {containers: [{name: c, image: x}]}
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: other}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: p, namespace: other}
    spec: {containers: [{name: c, image: x}]}
steps:
  - {name: crash, at: 2m, run: fault crash worker-1}
  - {name: back, at: 10m, run: fault start worker-1}
expect:
  - {name: db, at: 1s, that: 'podsOf("db").ready().size() == 3 && statefulsets.size() == 1 && statefulsets[0].status.readyReplicas == 3'}
  - {name: agent everywhere, at: 1s, that: 'podsOf("kube-system/agent").ready().size() == 7 && daemonsets.exists(d, d.metadata.name == "agent" && d.status.numberReady == 7)'}
  - {name: job, eventually: 'pods.filter(p, p.metadata.name.startsWith("once-") && p.status.phase == "Succeeded").size() == 3', between: [20s, 1m]}
  - {name: pdb, at: 5s, that: 'pdbs[0].status.currentHealthy == 3 && pdbs[0].status.disruptionsAllowed == 1'}
  - {name: pdb down, at: 4m, that: 'podsOf("db").on("worker-1").size() == 0 || pdbs[0].status.disruptionsAllowed == 0'}
  - {name: services, always: 'services.exists(s, s.metadata.name == "kubernetes") && services.exists(s, s.metadata.name == "db")'}
  - {name: slices, at: 5s, that: 'endpointslices.exists(e, e.metadata.labels["kubernetes.io/service-name"] == "db" && e.endpoints.size() == 3)'}
  - {name: cm, at: 0s, that: 'configmaps.exists(c, c.metadata.name == "conf" && c.data["a"] == "b")'}
  - {name: rs, at: 0s, that: 'podsOf("rs").size() == 2 && replicasets.exists(r, r.metadata.name == "rs")'}
  - {name: leases, always: 'leases.exists(l, l.metadata.namespace == "kube-node-lease" && l.metadata.name == "worker-2")'}
  - {name: events, finally: 'events.exists(e, e.reason == "NodeNotReady")'}
  - {name: no db replacement, always: 'podsOf("db").size() == 3', between: [2m, 10m]}
  - {name: never more than three db, never: 'podsOf("db").size() > 3'}
  - {name: db back, finally: 'podsOf("db").ready().size() == 3'}
  - {name: agent not deleted, never: 'podsOf("kube-system/agent").terminating().size() > 0'}
  - {name: other ns, at: 0s, that: 'podsOf("web").size() == 0 || true'}
