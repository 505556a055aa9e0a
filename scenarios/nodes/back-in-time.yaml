ksim: 1
name: back-in-time
title: A worker loses power, and is back after three minutes
level: beginner
claims: [C04]
lesson: |
  A node that disappears is given time to return. It becomes NotReady 50 s after its last heartbeat, and its pods
  tolerate that for another 300 s (their `tolerationSeconds`). A worker that comes back sooner finds its pods as it left
  them: nothing was deleted, and nothing was created elsewhere.

  The kubelet restarts their containers. The pods keep their names, their node and their age; only the RESTARTS column
  of `kubectl get pods` shows that something happened. A pod gets a new IP address, and whatever its containers wrote
  outside a volume is gone.

  So a quick reboot moves no pods. But until the worker is back, the application has one replica fewer, and Kubernetes
  does not create another one. Run enough replicas, or drain the node first.
try: [tolerationSeconds=60]

cluster:
  topology: single
  workers: 3
  addons: true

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

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the node is NotReady, and its pod is still listed as Running
    at: 3m30s
    run: kubectl get nodes,pods -o wide
    output: ^node/worker-1 +NotReady
  - name: worker-1 is switched on again
    at: 4m
    run: fault start worker-1
  - name: its pod is as old as the others, and has restarted once
    at: 5m
    run: kubectl get pods -o wide
    output: Running +1 \(

expect:
  - name: NotReady 50 s after the last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 1m58s]
  - name: the same pod runs again on worker-1
    eventually: podsOf("web").on("worker-1").ready().exists(p, p.status.containerStatuses[0].restartCount == 1)
    between: [4m15s, 4m45s]
  - name: no pod is deleted, and none is created
    always: podsOf("web").size() == 3 && podsOf("web").terminating().size() == 0
    steady: true

questions:
  - before: worker-1 loses power
    ask: worker-1 loses power now, and is switched on again three minutes later. What happens to its pod?
    choices:
      - it is replaced on another worker
      - a new pod is created on worker-1
      - the same pod runs on worker-1 again
      - it stays dead until somebody deletes it
    answer: 3
    shown: the same pod runs again on worker-1
    at: 4m30s
    holds:
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3
      - podsOf("web").on("worker-1").ready().exists(p, p.status.containerStatuses[0].restartCount == 0)
      - podsOf("web").on("worker-1").ready().exists(p, p.status.containerStatuses[0].restartCount == 1)
      - podsOf("web").on("worker-1").ready().size() == 0
    because: |
      Nothing is deleted for about six minutes. Until then the pod belongs to worker-1, and the kubelet there restarts
      its containers.
