ksim: 1
name: node-failure
title: "A worker dies: when are its pods replaced, and where?"
level: beginner
claims: [C01, C02, C03, C05]
lesson: |
  When a node dies, there are two waits, not one.

  First it must be noticed. The kubelet on each node sends a heartbeat every 10 s. When none has arrived for
  `node-monitor-grace-period` (50 s since v1.32, 40 s before), the controller manager marks the node NotReady.

  Then the node gets time to return. It gets a taint, a mark that drives pods away, and each pod tolerates the taint for
  its `tolerationSeconds`, 300 by default. Only then are the pods deleted, and only then does the ReplicaSet create a
  new one elsewhere. Nothing replaces a bare pod: it has no controller. DaemonSet pods tolerate the taint forever.

  Many courses call these five minutes the pod eviction timeout. That was one flag for all pods,
  `--pod-eviction-timeout` of the controller manager. Since v1.13 each pod's `tolerationSeconds` decides instead.

  Deleted pods stay Terminating until the worker is back, because only its kubelet can confirm that they have ended. The
  new pods stay where they are: Kubernetes does not move pods.

  So run at least two replicas of everything that users need, and no bare pods.
params: {outage: 7m}             # 1m${outage} is 1m7m, and that is 8m
duration: 5m${outage}

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 4
  zones: [a, b, c]

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 4
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          affinity:          # one on each worker, as long as there are four
            podAntiAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm:
                    topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels: {app: web}
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Pod
    metadata:
      name: lonely
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      containers:
        - name: app
          image: nginx:1.28
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata:
      name: agent
    spec:
      selector:
        matchLabels: {app: agent}
      template:
        metadata:
          labels: {app: agent}
        spec:
          containers:
            - name: agent
              image: fluentd:1.16

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: worker-1 is switched on again
    at: 1m${outage}
    run: fault start worker-1

expect:
  - name: NotReady 50 s after the last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 1m58s]
  - name: its three pods stay five more minutes
    always: nodes["worker-1"].ready == "Unknown" && pods.on("worker-1").filter(p, p.metadata.namespace == "default").size() == 3 && pods.terminating().size() == 0
    between: [1m58s, 6m38s]
  - name: web's pod is replaced on another worker
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 4
    between: [6m38s, 7m]
  - name: the deleted pods stay Terminating
    always: pods.on("worker-1").terminating().size() == 2
    between: [7m, 8m]
  - name: the bare pod is gone and not replaced
    finally: '!pods.exists(p, p.metadata.name == "lonely")'
  - name: nothing moves back to worker-1
    finally: nodes["worker-1"].ready == "True" && podsOf("web").ready().size() == 4 && podsOf("web").on("worker-1").size() == 0
  - name: only the DaemonSet's pod runs there again
    finally: podsOf("agent").on("worker-1").ready().exists(p, p.status.containerStatuses[0].restartCount == 1)

questions:
  - before: worker-1 loses power
    ask: worker-1 loses power now. When is its web pod replaced?
    choices: [at once, after about 50 seconds, after about 6 minutes, never]
    times: [0s, 50s, 6m, ~]
    answer: 3
    shown: web's pod is replaced on another worker
    because: |
      Two waits add up: the node becomes NotReady 50 s after its last heartbeat, and then each pod tolerates that for
      another 300 s.
  - before: worker-1 loses power
    ask: worker-1 runs a Deployment pod, a DaemonSet pod, and a bare pod. Which are replaced on another node?
    choices: [all three, only the Deployment's, the Deployment's and the bare one, none]
    answer: 2
    shown: the bare pod is gone and not replaced
    at: 6m50s
    holds:
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 4 && pods.exists(p, p.metadata.name == "lonely" && p.spec.nodeName != "worker-1")
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 4 && !pods.exists(p, p.metadata.name == "lonely" && p.spec.nodeName != "worker-1")
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 4 && pods.exists(p, p.metadata.name == "lonely" && p.spec.nodeName != "worker-1")
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3
    because: A bare pod has no controller to replace it, and a DaemonSet's pod belongs to its node.
  - before: worker-1 is switched on again
    ask: worker-1 returns. Does the pod that was replaced move back to it?
    choices: ["yes, at once", "yes, after a minute or two", "no"]
    answer: 3
    shown: nothing moves back to worker-1
    at: 3m50s
    holds:
      - podsOf("web").on("worker-1").size() == 1
      - podsOf("web").on("worker-1").size() == 1
      - podsOf("web").on("worker-1").size() == 0
    because: The scheduler places each pod once. Nothing moves a running pod.
