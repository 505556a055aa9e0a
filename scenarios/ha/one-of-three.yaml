ksim: 1
name: one-of-three
title: One of three control plane nodes loses power
level: beginner
claims: [C31, C36, C49]
lesson: |
  Each of three machines runs all control plane components and a member of etcd, the cluster's database. Now the most
  important one loses power: the one with the leader of etcd.

  - For 1 to 2 s nothing can be written, until the other two members of etcd have elected a new leader. A handful of
    requests fail.
  - For 10 s the load balancer keeps trying the dead machine. Some requests take 5 s longer, but they succeed.
  - If the active controller manager or scheduler was there, another one takes over after 15 to 20 s.

  Applications notice nothing. When the machine is back, it joins by itself, and nothing moves back to it.

  In real life, three machines are the smallest control plane that survives the loss of one. It does not survive a
  second loss, so repair the first soon.
duration: 4m30s
try: [controlPlanes=2]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 2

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
  - name: the machine with etcd's leader loses power
    at: 1m
    run: fault crash etcd/leader
  - name: kubectl works as before
    at: 1m30s
    run: kubectl get deployments
  - name: the machine is switched on again
    at: 3m
    run: fault start role/control-plane

expect:
  - name: etcd has a new leader
    eventually: etcd.leader != ""
    again: true
    between: [1m, 1m3s]
  - name: fewer than ten writes fail
    finally: traffic["writes"].failed > 0 && traffic["writes"].failed < 10
  - name: no request to the application fails
    always: traffic["users"].failed == 0
    steady: true
  - name: the machine joins again by itself
    eventually: api.ready.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up)
    again: true
    between: [3m15s, 3m50s]

questions:
  - before: the machine with etcd's leader loses power
    ask: One of three control plane nodes is about to die, with the leader of etcd. How long are writes blocked?
    measured: etcd has a new leader
    within: 1s
    because: The other two miss the leader's heartbeats for 1 to 2 s, and then elect one of themselves.
