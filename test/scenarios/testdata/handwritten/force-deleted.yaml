ksim: 1
name: force-deleted-under-partition
duration: 12m
cluster: {topology: single, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 3
      podManagementPolicy: OrderedReady
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}
          containers: [{name: c, image: postgres}]
steps:
  - {name: cut, at: 1m, run: "fault isolate worker-1"}
  - {name: forced, at: 8m, run: "kubectl delete pod db-1 --force --grace-period=0"}
  - {name: heal, at: 10m, run: fault heal}
expect:
  - {name: two holders of one identity, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "db-1" && c.running) && machines.exists(m, m != "worker-1" && machines[m].containers.exists(c, c.pod == "db-1" && c.running))', between: [8m, 8m10s]}
  - {name: both run until the node is back, always: 'machines["worker-1"].containers.exists(c, c.pod == "db-1" && c.running)', between: [10s, 10m]}
  - {name: then the old one is killed, always: '!machines["worker-1"].containers.exists(c, c.pod == "db-1" && c.running)', between: [10m40s, 12m]}
