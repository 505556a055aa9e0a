ksim: 1
name: all-in-one
title: Three machines run everything, and one of them dies
level: intermediate
lesson: |
  The most common small cluster has three machines, and each is a control plane node, an etcd member and a worker. It
  survives the loss of any one of them. But that one loss takes an etcd member, an API server and a third of the pods
  **at the same moment**.

  The control plane recovers within seconds. The dead pod is replaced after about six minutes, as on any worker. Until
  the machine is back, nothing has a reserve: etcd needs both remaining members, and two machines carry all pods.

  That makes routine work dangerous. Draining and rebooting a worker is harmless, but here every worker is also an etcd
  member. `kubectl drain` moves the pods away and succeeds, because it knows nothing about etcd. The reboot then costs
  etcd its quorum. The application keeps running on the last machine, but nothing can be changed or repaired.

  In real life: check `etcdctl endpoint health --cluster` before you reboot such a node, and pause automatic reboots
  while one is down. Leave room on each machine for half of another one's pods.
duration: 11m
try: [tolerationSeconds=60]

cluster: {topology: all-in-one-3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 3
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}, annotations: {container.ksim.dev/shop: "ports=80"}}
        spec:
          containers: [{name: shop, image: "shop:1.4", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}

traffic:
  - {name: writes, api: write, timeout: 2s}
  - {name: users, service: shop, timeout: 2s, from: admin}

steps:
  - name: cp-3 loses power
    at: 30s
    run: fault crash cp-3
  - name: cp-2 is drained for a routine reboot
    at: 7m30s
    run: kubectl drain cp-2 --ignore-daemonsets
  - name: cp-2 reboots
    at: 8m30s
    run: fault reboot cp-2 --for 1m

expect:
  - name: an API server, an etcd member and a pod are lost together
    always: '!api.ready["cp-3"] && !etcd.members["cp-3"].up && podsOf("shop").on("cp-3").size() == 1'
    between: [31s, 1m]
  - name: two machines are enough for the API
    always: traffic["writes"].up
    between: [1m30s, 8m30s]
    steady: true
  - name: the lost pod is replaced
    eventually: podsOf("shop").ready().size() == 3 && podsOf("shop").on("cp-3").ready().size() == 0
    between: [2m, 7m30s]
  - name: the reboot costs etcd its quorum
    always: '!etcd.quorum && !traffic["writes"].up'
    between: [8m50s, 9m20s]
  - name: the application still responds
    always: traffic["users"].up
    between: [8m30s, 9m20s]
    steady: true
  - name: the API is back after the reboot
    finally: traffic["writes"].up
    steady: true

questions:
  - before: cp-2 reboots
    ask: cp-3 is still dead, and cp-2 has been drained without an error. What does its reboot do?
    choices:
      - nothing, because it has no pods left
      - the API stops, and the application keeps responding
      - the API and the application both stop
    answer: 2
    shown: the reboot costs etcd its quorum
    at: 30s
    holds:
      - traffic["writes"].up && traffic["users"].up
      - '!traffic["writes"].up && traffic["users"].up'
      - '!traffic["writes"].up && !traffic["users"].up'
    because: A drain does not move the etcd member. One of three is no quorum, but the pods on cp-1 run without the API.

stage:
  steps:
    - {step: recovered/users, lesson: true}
    - {step: quorum-lost, lesson: true}
    - {step: undisturbed/users, lesson: true}
    - {step: virtual-ip/cp-2, lesson: false}
    - {step: virtual-ip-dropped, lesson: false}
    - {step: failing/writes/2, lesson: false}
