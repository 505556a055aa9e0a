ksim: 1
name: flapping
title: A worker drops off the network again and again
level: intermediate
claims: [C04]
lesson: |
  When a node fails for good, its pods are replaced within six minutes. When a node fails and recovers again and again,
  they may never be replaced. Pods are evicted only after their node has been NotReady for 300 s without a break. Each
  recovery removes the taint, and the next failure restarts the 300 s timer.

  Users are affected each time. Until the node is NotReady, 50 s after its last heartbeat, the Service keeps sending
  requests to a pod that cannot be reached.

  Kubernetes does not remember earlier failures, so set up an alert for nodes whose Ready condition changes often. Take
  such a node out of service while it is reachable: `kubectl drain` moves its work to other nodes, and it gets no new
  pods until `kubectl uncordon`.
duration: 15m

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
  - {name: users, service: web, every: 200ms, timeout: 3s, from: worker-2}

steps:
  - name: the network of worker-1 fails
    at: 1m
    run: fault isolate worker-1
  - name: the network works again
    at: 5m
    run: fault heal worker-1
  - name: it fails a second time
    at: 6m
    run: fault isolate worker-1
  - name: it works again
    at: 10m
    run: fault heal worker-1
  - name: the administrator drains worker-1
    at: 11m
    run: kubectl drain worker-1 --ignore-daemonsets
  - name: the network fails a third time
    at: 12m
    run: fault isolate worker-1

expect:
  - name: worker-1 is NotReady
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 1m58s]
  - name: worker-1 is NotReady a second time
    eventually: nodes["worker-1"].ready == "Unknown"
    again: true
    between: [6m38s, 6m58s]
  - name: its pod is not evicted
    always: podsOf("web").on("worker-1").running().size() == 1 && podsOf("web").terminating().size() == 0
    between: [0s, 11m]
    steady: true
  - name: user requests fail each time
    at: 11m
    that: traffic["users"].failed > 80
  - name: no requests fail after the drain
    always: traffic["users"].up && podsOf("web").on("worker-1").size() == 0
    between: [11m30s, 15m]

questions:
  - before: it fails a second time
    ask: |
      worker-1 was unreachable for four minutes, was back for one, and is now unreachable for another four. When is its
      pod replaced?
    choices:
      - after one more minute, because the times add up
      - almost six minutes after the first failure
      - not in these four minutes
    answer: 3
    shown: its pod is not evicted
    at: 3m50s
    holds:
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 2
    because: |
      The 300 s timer starts when the node becomes NotReady. When it recovers, the taint is removed, and the next
      failure restarts the timer.
