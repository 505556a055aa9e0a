ksim: 1
name: quorum-loss
title: Two of three control plane nodes lose power
level: intermediate
claims: [C44, C50]
lesson: |
  etcd, the cluster's database, needs more than half of its members for every decision. This is called the quorum: with
  three members, it is two. With only one left, nothing can be written. Reads that must be up to date (linearizable
  reads) fail as well, because they also need the quorum.

  The controller manager and the scheduler cannot renew their leader election Leases, and stop after 10 s. So missing
  node heartbeats go unnoticed, and no pod is evicted. The applications keep running, because containers need neither
  etcd nor the API.

  Once the quorum is back, the kubelets' heartbeats arrive within the new controller manager's 50 s grace period, so no
  node becomes NotReady.

  In real life, repair a failed control plane node before the next one fails. If two of three are lost for good, use
  `etcd --force-new-cluster` or restore a snapshot.
params: {outage: 4m}             # 1m${outage} is 1m4m, which means 5m
duration: 4m${outage}
try: [controlPlanes=5]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 3
  zones: [a, b, c]

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 3
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]

traffic:
  - {name: writes, api: write, every: 1s}
  - {name: reads, api: read, every: 1s}

steps:
  - name: cp-2 and cp-3 lose power
    at: 1m
    run: fault crash cp-2 cp-3
  - name: nothing can be created
    at: 2m
    run: kubectl create configmap note --from-literal=a=b
    exit: 1
  - name: cp-2 and cp-3 are switched on again
    at: 1m${outage}
    run: fault start cp-2 cp-3

expect:
  - name: one of three members is not a quorum
    always: '!etcd.quorum'
    between: [1m1s, '1m${outage}']
  - name: no write and no linearizable read succeeds
    always: '!traffic["writes"].up && !traffic["reads"].up'
    between: [1m15s, '1m${outage}']
  - name: the controller manager and the scheduler stop
    always: leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0
    between: [1m20s, '1m${outage}']
  - name: writes and reads succeed again when two members are up
    eventually: traffic["writes"].up && traffic["reads"].up
    again: true
    between: ['1m20s${outage}', '2m${outage}']
  - name: the application keeps running
    always: machines.filter(m, machines[m].containers.exists(c, c.pod.startsWith("web-") && c.running && c.restarts == 0)).size() == 3
    steady: true
  - name: no node becomes NotReady, and no pod is evicted
    never: nodes.exists(n, n.startsWith("worker") && nodes[n].ready != "True") || podsOf("web").terminating().size() > 0
    steady: true

questions:
  - before: cp-2 and cp-3 lose power
    ask: Two of three control plane nodes lose power. What can you still do with the third?
    choices: [everything, "read, but not write", "neither read nor write reliably, but running pods keep running"]
    answer: 3
    shown: no write and no linearizable read succeeds
    at: 1m
    holds:
      - traffic["writes"].up
      - traffic["reads"].up && !traffic["writes"].up
      - '!traffic["reads"].up && !traffic["writes"].up'
    because: The quorum of three members is two. Writes need a quorum, and so do reads that must be up to date.
  - before: cp-2 and cp-3 are switched on again
    ask: No heartbeats could be stored for four minutes. How many nodes become NotReady when the quorum is back?
    choices: [none, the one whose heartbeat comes last, all]
    answer: 1
    shown: no node becomes NotReady, and no pod is evicted
    at: 1m30s
    holds:
      - nodes.filter(n, n.startsWith("worker") && nodes[n].ready != "True").size() == 0
      - nodes.filter(n, n.startsWith("worker") && nodes[n].ready != "True").size() == 1
      - nodes.filter(n, n.startsWith("worker") && nodes[n].ready != "True").size() == 3
    because: The controller manager that takes over starts its own timers, so every node gets a fresh grace period.
