ksim: 1
name: back-too-late
title: A worker loses power, and is back after seven minutes
level: beginner
claims: [C03, C05]
lesson: |
  After about six minutes the pods of a dead worker are evicted. A Deployment's pod is replaced on another node. A bare
  pod, one that was created by itself, has no controller, so nothing replaces it.

  When the worker returns, its kubelet learns that both pods were deleted, and does not start them. Only DaemonSet pods,
  such as kube-proxy, and static pods run there again. Nothing moves back: the scheduler places each pod once.

  So do not run anything that matters as a bare pod. To spread a Deployment over the workers again, use
  `kubectl rollout restart`.
duration: 9m30s
try: [tolerationSeconds=600]

cluster:
  topology: single
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: lonely}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      containers: [{name: app, image: "nginx:1.28"}]

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: worker-1 is switched on again
    at: 8m
    run: fault start worker-1
  - name: both web pods run on worker-2, and the bare pod is gone
    at: 9m
    run: kubectl get pods -o wide
    output: Running .* worker-2

expect:
  - name: web's pod is replaced on worker-2
    eventually: podsOf("web").on("worker-2").ready().size() == 2
    between: [6m38s, 7m]
  - name: the bare pod is gone and not replaced
    finally: '!pods.exists(p, p.metadata.name == "lonely")'
  - name: worker-1 is back, and runs only kube-proxy
    eventually: nodes["worker-1"].ready == "True" && pods.on("worker-1").size() == 1 && podsOf("kube-system/kube-proxy").on("worker-1").ready().size() == 1
    between: [8m, 9m]
  - name: nothing moves back to worker-1
    finally: podsOf("web").on("worker-1").size() == 0

questions:
  - before: worker-1 loses power
    ask: |
      worker-1 runs a pod of the Deployment web, and the bare pod lonely, which has no controller. It loses power for
      seven minutes. Which of them does it run when it is back?
    choices: [both, only a pod of web, only lonely, neither]
    answer: 4
    shown: worker-1 is back, and runs only kube-proxy
    at: 8m20s
    holds:
      - podsOf("web").on("worker-1").size() == 1 && pods.exists(p, p.metadata.name == "lonely")
      - podsOf("web").on("worker-1").size() == 1 && !pods.exists(p, p.metadata.name == "lonely")
      - podsOf("web").on("worker-1").size() == 0 && pods.exists(p, p.metadata.name == "lonely")
      - podsOf("web").on("worker-1").size() == 0 && !pods.exists(p, p.metadata.name == "lonely")
    because: Both pods were evicted after six minutes. web's was replaced on worker-2 and stays there. Nothing replaces a bare pod.
