ksim: 1
name: contract-default
title: A worker dies, and its pods move five minutes later
level: beginner
claims: [C01, C02, C03]
lesson: |
  Two *waits*.
seed: 1
duration: 20m
params: {outage: 10m}
cluster:
  kubernetes: v1.36
  install: kubeadm
  topology: stacked
  controlPlanes: 3
  workers: 4
  zones: [a, b, c]
  loadBalancer: true
  network: {latency: 500us, jitter: 200us, betweenZones: 1ms, loss: 0}
  disk: {fsync: 1ms}
  flags:
    kube-controller-manager: {node-monitor-grace-period: 50s, leader-elect: true}
    kube-apiserver: {default-unreachable-toleration-seconds: 300}
    kube-scheduler: {}
    kubelet: {node-status-update-frequency: 10s}
    etcd: {heartbeat-interval: 100, election-timeout: 1000, snapshot-count: 10000}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}, nodeTaintsPolicy: Honor}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: lonely}
    spec:
      nodeName: worker-1
      containers: [{name: c, image: nginx}]
files:
  admin:
    note.txt: |
      hello
    /opt/x/y.txt: deep
traffic:
  - {name: writes, api: write, every: 500ms}
  - {name: reads, api: read, every: 500ms}
steps:
  - name: look
    at: 10s
    run: cat note.txt
    output: "^hello$"
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: back
    after: ${outage}
    run: fault start worker-1
  - name: pods
    when: nodes["worker-1"].ready == "True"
    timeout: 2m
    run: kubectl get pods
    output: "web-"
expect:
  - name: the node is marked NotReady a grace period after its last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m35s, 2m05s]
  - name: its pods stay until the eviction timeout
    always: pods.on("worker-1").size() == 2
    between: [1m, 6m30s]
  - name: never two at once
    never: leaders("kube-controller-manager").size() > 1
  - name: everything is back
    finally: podsOf("web").ready().size() == 4
  - name: half way
    at: 4m
    that: pods.on("worker-1").all(p, p.status.phase == "Running")
  - name: nothing lost
    finally: traffic["writes"].failed == 0 && traffic["reads"].failed == 0 && traffic["reads"].ok > 2300
questions:
  - before: worker-1 loses power
    ask: When are the pods of worker-1 replaced?
    choices: [at once, after about 50 seconds, after about 6 minutes, never]
    answer: 3
    because: two waits
task: |
  Bring it back.
hints: [one, two]
timeLimit: 30m
grade:
  - {name: all there, points: 3, finally: podsOf("web").ready().size() == 4}
