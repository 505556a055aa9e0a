ksim: 1
name: the-old-timeout
title: "v1.12 with --pod-eviction-timeout=2m: when are a dead worker's pods replaced?"
level: intermediate
claims: [C06]
lesson: |
  Up to v1.12 the controller manager has one timeout for all pods. It marks a silent node NotReady after
  `--node-monitor-grace-period`, which is 40 s in those releases. It deletes the node's pods when
  `--pod-eviction-timeout` has passed since the last heartbeat: 5 minutes by default, 2 minutes in this cluster. Both
  waits begin at the same moment, so they do not add up.

  Many courses and books still teach this flag. Since v1.13 it has no effect, unless the newer mechanism is switched
  off, and v1.27 removed it. Today each pod specifies how long it tolerates a node that is gone.
  `ksim run the-dead-flag` shows the same failure with the same flag in v1.18.
duration: 5m

cluster:
  kubernetes: v1.12
  topology: single
  workers: 3
  flags:
    kube-controller-manager: {pod-eviction-timeout: 2m}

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
              image: nginx:1.15

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1

expect:
  - name: NotReady 40 s after the last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m28s, 1m46s]
  - name: its pod is deleted 2 minutes after the last heartbeat
    eventually: podsOf("web").on("worker-1").terminating().size() == 1
    between: [2m48s, 3m6s]
  - name: a new pod runs on another worker at once
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [2m48s, 3m8s]

questions:
  - before: worker-1 loses power
    ask: |
      This is v1.12, and the controller manager runs with --pod-eviction-timeout=2m. worker-1 loses power. When is its
      pod replaced?
    choices: [after 40 seconds, after 2 minutes, after 5 minutes, after almost 6 minutes]
    times: [40s, 2m, 5m, 6m]
    answer: 2
    shown: a new pod runs on another worker at once
    because: |
      In this release the flag counts from the node's last heartbeat, and it applies to every pod. The default would be
      5 minutes.
