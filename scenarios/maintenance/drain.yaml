ksim: 1
name: drain
title: "A worker is drained: what happens to its pods?"
level: beginner
claims: [C07]
lesson: |
  `kubectl drain` empties a node before a repair. It cordons the node, so that no new pods come, and then evicts each
  pod: the pod gets time to end, 30 s by default (`terminationGracePeriodSeconds`), and its controller creates a new
  one on another node.

  The new pod is created when the old one is told to end, not before. For a moment there is one replica fewer, so an
  application with a single replica has a gap. Run at least two, and write a PodDisruptionBudget: see the scenario
  `budget`.

  Here no request is lost, because `web` keeps answering for 10 s while the Service already sends new requests to the
  other pods. A program that ends at once needs a `preStop` hook that sleeps for a few seconds.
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
  - name: the old pod is ending, the new one runs already
    at: 1m5s
    run: kubectl get pods -o wide
  - name: worker-1 is empty and takes no new pods
    at: 2m
    run: kubectl get nodes,pods -o wide

expect:
  - name: the new pod runs while the old one ends
    eventually: podsOf("web").on("worker-1").terminating().size() == 1 && podsOf("web").ready().size() == 4
    between: [1m, 1m3s]
  - name: worker-1 is empty when the old one has ended
    eventually: podsOf("web").on("worker-1").size() == 0 && podsOf("web").ready().size() == 3
    between: [1m10s, 1m13s]
  - name: worker-1 takes no new pods
    finally: nodes["worker-1"].spec.unschedulable
  - name: no request is lost
    finally: traffic["users"].failed == 0
    steady: true

questions:
  - before: worker-1 is drained
    ask: |
      worker-1 is drained. Its pod of web needs 10 s to end. When is the new pod created?
    choices:
      - before the old one is told to end
      - when the old one is told to end
      - when the old one has ended
    answer: 2
    shown: the new pod runs while the old one ends
    at: 5s
    holds:
      - podsOf("web").terminating().size() == 0 && podsOf("web").size() == 4
      - podsOf("web").terminating().size() == 1 && podsOf("web").size() == 4
      - podsOf("web").terminating().size() == 1 && podsOf("web").size() == 3
    because: |
      The drain marks the old pod for deletion. From then on the ReplicaSet no longer counts it, and creates another
      one.
