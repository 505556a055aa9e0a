ksim: 1
name: drain
title: "A worker is drained: what happens to its pods?"
level: beginner
claims: [C07]
lesson: |
  `kubectl drain` empties a node before a repair. It cordons the node, so that no new pods are scheduled there, and then
  evicts each pod: the pod gets time to shut down, 30 s by default (`terminationGracePeriodSeconds`), and its controller
  creates a new one on another node.

  The new pod is created when the old one starts terminating, not before. For a moment there is one replica fewer, so an
  application with a single replica has a brief outage. Run at least two, and add a PodDisruptionBudget: see the
  scenario `budget`.

  Here no request is lost, because `web` keeps serving for 10 s while the Service is already sending new requests to the
  other pods. A program that exits immediately needs a `preStop` hook that sleeps for a few seconds.
duration: 4m
try: [workers=1]

cluster:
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
          annotations:  # it keeps answering for 10 s after it is told to end
            container.ksim.dev/web: stops=10s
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
  - {name: users, service: web, every: 100ms, from: cp-1}

steps:
  - name: worker-1 is drained
    at: 1m
    run: kubectl drain worker-1 --ignore-daemonsets
    background: true
  - name: the old pod is terminating, and the new one is already running
    at: 1m5s
    run: kubectl get pods -o wide
  - name: worker-1 is empty and unschedulable
    at: 2m
    run: kubectl get nodes,pods -o wide

expect:
  - name: the new pod runs while the old one terminates
    eventually: podsOf("web").on("worker-1").terminating().size() == 1 && podsOf("web").ready().size() == 4
    between: [1m, 1m3s]
  - name: worker-1 is empty once the old pod has terminated
    eventually: podsOf("web").on("worker-1").size() == 0 && podsOf("web").ready().size() == 3
    between: [1m10s, 1m13s]
  - name: worker-1 accepts no new pods
    finally: nodes["worker-1"].spec.unschedulable
  - name: no request is lost
    finally: traffic["users"].failed == 0
    steady: true

questions:
  - before: worker-1 is drained
    ask: |
      worker-1 is drained. Its web pod takes 10 s to shut down. When is the new pod created?
    choices:
      - before the old one starts terminating
      - when the old one starts terminating
      - when the old one has terminated
    answer: 2
    shown: the new pod runs while the old one terminates
    at: 5s
    holds:
      - podsOf("web").terminating().size() == 0 && podsOf("web").size() == 4
      - podsOf("web").terminating().size() == 1 && podsOf("web").size() == 4
      - podsOf("web").terminating().size() == 1 && podsOf("web").size() == 3
    because: |
      The drain marks the old pod for deletion. From then on the ReplicaSet no longer counts it, and creates another
      one.
