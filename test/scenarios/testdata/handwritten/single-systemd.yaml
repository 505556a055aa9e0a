ksim: 1
name: single-systemd
title: t
duration: 6m
cluster:
  kubernetes: v1.31
  install: systemd
  topology: single
  workers:
    - {name: alpha, zone: z1, cpu: 2, memory: 4Gi, pods: 20, labels: {disk: ssd}}
    - {name: beta, zone: z2, cpu: 500m, memory: 1Gi, taints: ["dedicated=db:NoSchedule"]}
    - {name: gamma, labels: {disk: hdd}, taints: [{key: x, value: y, effect: NoExecute}]}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: ssd}
    spec:
      nodeSelector: {disk: ssd}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 100m}}}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: big}
    spec:
      containers: [{name: c, image: nginx, resources: {requests: {cpu: "3"}}}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec:
      tolerations: [{key: dedicated, operator: Equal, value: db, effect: NoSchedule}]
      nodeSelector: {kubernetes.io/hostname: beta}
      containers: [{name: c, image: nginx}]
steps:
  - {name: nodes, at: 30s, run: kubectl get nodes, output: "alpha"}
  - {name: kill, at: 1m, run: fault kill kube-scheduler@cp-1}
  - {name: crash, at: 2m, run: fault crash alpha}
expect:
  - {name: no cp node, always: 'nodes.size() == 3 && !("cp-1" in nodes)'}
  - {name: machines, always: 'machines.size() >= 5 || machines.size() == 4'}
  - {name: ssd on alpha, at: 1s, that: 'pods.on("alpha").exists(p, p.metadata.name == "ssd")'}
  - {name: big pending, at: 1s, that: 'pods.pending().exists(p, p.metadata.name == "big")'}
  - {name: db on beta, at: 1s, that: 'pods.on("beta").running().exists(p, p.metadata.name == "db")'}
  - {name: zone, at: 1s, that: 'machines["alpha"].zone == "z1" && nodes["alpha"].metadata.labels["topology.kubernetes.io/zone"] == "z1" && nodes["alpha"].metadata.labels["disk"] == "ssd"'}
  - {name: capacity, at: 1s, that: 'nodes["alpha"].status.capacity["cpu"] == "2" && nodes["alpha"].status.capacity["pods"] == "20" && nodes["beta"].status.capacity["cpu"] == "500m"'}
  - {name: taint, at: 1s, that: 'nodes["beta"].spec.taints.exists(t, t.key == "dedicated" && t.value == "db" && t.effect == "NoSchedule")'}
  - {name: scheduler back, eventually: 'leaders("kube-scheduler").size() == 0', between: [1m, 1m2s]}
  - {name: 40s grace, eventually: 'nodes["alpha"].ready == "Unknown"', between: [2m28s, 2m51s]}
  - {name: processes, finally: 'machines["cp-1"].processes.exists(p, p == "kube-apiserver") && machines["cp-1"].processes.exists(p, p == "etcd") && !machines["cp-1"].processes.exists(p, p == "kubelet")'}
