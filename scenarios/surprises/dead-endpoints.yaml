ksim: 1
name: dead-endpoints
title: A worker dies while the only control plane node is down
level: intermediate
claims: [C29]
lesson: |
  While the only control plane node is down, everything seems fine: the pods run, and their users notice nothing. Then a
  worker dies.

  Each worker load-balances Service traffic on its own, using rules that kube-proxy builds from a list of ready pods.
  Only the control plane updates this list. So the dead pod stays on it, and a third of the new connections go to a
  machine that does not respond, for as long as the control plane is down. Otherwise this would last less than a minute.

  "Applications keep running without the control plane" is true only until the next failure. Repair a control plane node
  as urgently as you would an application, and run three of them.

  To help users in the meantime, have clients retry requests that time out, or remove the dead backend from your own
  load balancer.
duration: 9m
try: [controlPlanes=3]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 3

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
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: users, service: web, every: 500ms, timeout: 2s, from: worker-1}

steps:
  - name: the only control plane node loses power
    at: 1m
    run: fault crash cp-1
  - name: a worker dies, too
    at: 2m
    run: fault crash worker-3
  - name: the control plane node is switched on again
    at: 5m
    run: fault start cp-1

expect:
  - name: while only the control plane is down, users notice nothing
    at: 2m
    that: traffic["users"].failed == 0 && !machines["cp-1"].up
  - name: then a third of the requests fail, until the control plane node is back
    at: 5m
    that: traffic["users"].failed > 80 && traffic["users"].failed < 160
  - name: the control plane removes the dead pod from the list
    always: traffic["users"].up
    between: [7m30s, 9m]
    steady: true

questions:
  - before: a worker dies, too
    ask: The control plane node is down. Now one of three workers dies, with one of the three pods behind a Service. What do users notice?
    choices:
      - nothing, since kube-proxy on the other workers notices the dead pod
      - a third of the requests fail for less than a minute
      - a third of the requests fail until the control plane node is back
    answer: 3
    shown: then a third of the requests fail, until the control plane node is back
    at: 2m50s
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].failed < 60
      - traffic["users"].failed >= 60
    because: |
      kube-proxy does not health-check the pods. It uses the last list that it got from the control plane.
