ksim: 1
name: one-of-three
title: One of three control plane nodes loses power
level: beginner
claims: [C31, C32, C36, C49]
lesson: |
  Each of the three machines runs all control plane components and a member of etcd, the cluster's database. Now the
  most important machine loses power: the one with the etcd leader.

  - Nothing can be written for 1 to 2 s, until the other two etcd members have elected a new leader. A handful of
    requests fail.
  - The load balancer keeps trying the dead machine for 10 s. Some requests take 5 s longer, but they succeed.
  - If that machine ran the active controller manager or scheduler, another one takes over after 15 to 20 s.

  Applications notice nothing. When the machine comes back, it rejoins automatically, and nothing moves back to it.

  In real life, a control plane needs at least three machines to survive the loss of one. It will not survive a second
  failure, so repair the first one soon.
duration: 4m30s
try: [controlPlanes=2]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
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
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: users, service: web, every: 200ms}
  - {name: writes, api: write, every: 200ms}

steps:
  - name: the machine with the etcd leader loses power
    at: 1m
    run: fault crash etcd/leader
  - name: kubectl works as before
    at: 1m30s
    run: kubectl get deployments
    output: ^web 
  - name: the machine is switched on again
    at: 3m
    run: fault start role/control-plane

expect:
  - name: etcd has a new leader
    eventually: etcd.leader != ""
    again: true
    between: [1m, 1m3s]
  - name: all three API servers are active at the same time
    always: api.ready.all(m, api.ready[m])
    between: [0s, 59s]
    steady: true
  - name: an API server and an etcd member are lost together, and the other two API servers serve all requests
    always: api.ready.filter(m, api.ready[m]).size() == 2 && etcd.members.filter(m, etcd.members[m].up).size() == 2 && traffic["writes"].up
    between: [1m20s, 3m]
  - name: fewer than ten writes fail
    finally: traffic["writes"].failed > 0 && traffic["writes"].failed < 10
  - name: no request to the application fails
    always: traffic["users"].failed == 0
    steady: true
  - name: the machine rejoins automatically
    eventually: api.ready.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up)
    again: true
    between: [3m15s, 3m50s]

questions:
  - before: the machine with the etcd leader loses power
    ask: One of three control plane nodes is about to die, and it runs the etcd leader. How long are writes blocked?
    measured: etcd has a new leader
    within: 1s
    because: After 1 to 2 s without a heartbeat from the leader, the other two members elect a new one.

stage:
  steps:
    - {step: normal/raft, lesson: true}
    - {step: do/the-machine-with-the-etcd-leader-loses-power, lesson: true}
    - {step: elected, lesson: true}
    - {step: balancer-drops/cp-2, lesson: true}
    - {step: takeover/controller-manager, lesson: true}
    - {step: do/kubectl-works-as-before, lesson: true}
    - {step: election/timers, lesson: false}
    - {step: election/pre-vote, lesson: false}
    - {step: election/first-try, lesson: true}
    - {step: election/vote, lesson: false}
