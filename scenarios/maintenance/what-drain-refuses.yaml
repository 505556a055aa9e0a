ksim: 1
name: what-drain-refuses
title: A drain is refused, and kubectl asks for flags
level: beginner
claims: [C10]
lesson: |
  `kubectl drain` refuses to delete anything that would not come back, and tells you which flag overrides this. It
  cordons the node anyway.

  - `--ignore-daemonsets`: DaemonSet pods stay. Evicting them is pointless, because the DaemonSet would recreate them
    immediately. Most clusters have such pods, so you almost always need this flag.
  - `--delete-emptydir-data`: an `emptyDir` volume is lost with its pod. The new pod starts with an empty one.
  - `--force`: a bare pod has no controller. It is deleted and nothing replaces it.

  Do not type all three out of habit. Read the list first, and check with whoever owns these pods and their data. A bare
  pod that matters should become a Deployment.
duration: 4m
try: [workers=1]

cluster:
  topology: single
  workers: 2
  addons: true

manifests:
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
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: cache
    spec:
      replicas: 2
      selector:
        matchLabels: {app: cache}
      template:
        metadata:
          labels: {app: cache}
        spec:
          containers:
            - name: redis
              image: redis:7
              volumeMounts: [{name: data, mountPath: /data}]
          volumes:
            - name: data
              emptyDir: {}

steps:
  - name: the drain refuses, and says why
    at: 1m
    run: kubectl drain worker-1
    exit: 1
    output: cannot delete DaemonSet-managed Pods
  - name: with two flags, the bare pod still blocks the drain
    at: 1m30s
    run: kubectl drain worker-1 --ignore-daemonsets --delete-emptydir-data
    exit: 1
    output: cannot delete Pods that declare no controller
  - name: with --force the drain goes ahead
    at: 2m
    run: kubectl drain worker-1 --ignore-daemonsets --delete-emptydir-data --force
    output: ^pod/lonely evicted
  - name: the bare pod is gone
    at: 3m
    run: kubectl get pods -o wide

expect:
  - name: a refused drain evicts nothing
    always: nodes["worker-1"].spec.unschedulable && pods.exists(p, p.metadata.name == "lonely") && podsOf("cache").on("worker-1").size() == 1
    between: [1m1s, 2m]
  - name: with --force the bare pod is deleted for good
    eventually: '!pods.exists(p, p.metadata.name == "lonely")'
    between: [2m, 2m10s]
  - name: the cache pod is replaced on worker-2
    eventually: podsOf("cache").on("worker-2").ready().size() == 2
    between: [2m, 2m10s]
  - name: the DaemonSet's pod stays on worker-1
    always: podsOf("agent").on("worker-1").ready().size() == 1
    steady: true

questions:
  - before: with two flags, the bare pod still blocks the drain
    ask: |
      You run the drain again, with --ignore-daemonsets and --delete-emptydir-data. worker-1 has three pods: a DaemonSet
      pod, one with an emptyDir volume, and a bare pod. Which pods are evicted now?
    choices: [the one with the emptyDir, all but the bare one, none]
    answer: 3
    shown: a refused drain evicts nothing
    at: 20s
    holds:
      - podsOf("cache").on("worker-1").size() == 0
      - podsOf("cache").on("worker-1").size() == 0
      - podsOf("cache").on("worker-1").size() == 1
    because: The drain checks all pods first. As long as it refuses one of them, it evicts none.
  - before: with --force the drain goes ahead
    ask: Now you add --force. Where does the bare pod run afterwards?
    choices: [on worker-2, on worker-1 after the uncordon, nowhere]
    answer: 3
    shown: with --force the bare pod is deleted for good
    at: 30s
    holds:
      - pods.on("worker-2").exists(p, p.metadata.name == "lonely")
      - pods.on("worker-1").exists(p, p.metadata.name == "lonely")
      - '!pods.exists(p, p.metadata.name == "lonely")'
    because: A bare pod has no controller to replace it.

stage:
  steps:
    - step: do/the-drain-refuses-and-says-why
      reason: It has cordoned the node, but evicts nothing.
      deciding: '^cannot delete'
    - step: do/with-two-flags-the-bare-pod-still-blocks-the-drain
      reason: As long as the drain refuses one pod, it evicts none.
      deciding: '^cannot delete'
    - step: do/the-bare-pod-is-gone
      sentence: The bare pod is gone, and the DaemonSet's pod has stayed.
