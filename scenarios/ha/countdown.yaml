ksim: 1
name: countdown
title: A worker dies, and the controller manager crashes a minute before the eviction
level: advanced
claims: [C01, C33]
lesson: |
  Pods on a dead worker are replaced after 300 s (`tolerationSeconds`). The controller manager keeps this timer only in
  memory. When it crashes, another one takes over after about 15 s. The new one sees in the API that the worker is
  NotReady, but does not know for how long. So it removes the taint that evicts the pods, adds it again, and restarts
  the timer from 0.

  Here the crash came a minute before the timer expired, so the application was one pod short for ten minutes instead of
  six. If the leader changes every few minutes, the pods are never replaced.

  In real life, if pods are not replaced on time, check how long the current controller manager has been active (Acquire
  Time in `kubectl describe lease -n kube-system kube-controller-manager`). If you know that the worker is not coming
  back, delete its Node object instead of waiting.
duration: 11m30s

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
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
          affinity:          # one on each worker, as long as there are three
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

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the controller manager crashes a minute before the eviction
    at: 5m45s
    run: fault kill kube-controller-manager@holder/kube-controller-manager

expect:
  - name: another controller manager takes over
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [5m58s, 6m7s]
  - name: the pod is evicted five minutes after the takeover, not the worker's crash
    eventually: podsOf("web").on("worker-1").terminating().size() == 1
    between: [10m58s, 11m9s]
  - name: then it is replaced
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [10m58s, 11m11s]

questions:
  - before: the controller manager crashes a minute before the eviction
    ask: The dead worker's pod is due to be replaced in one minute. Now the active controller manager crashes. When is the pod replaced?
    choices: [in one minute as planned, "15 s later than planned, when another one has taken over", in about five minutes, never]
    times: [1m, 15s, 5m, ~]
    answer: 3
    shown: the pod is evicted five minutes after the takeover, not the worker's crash
    because: The new controller manager does not know how long the worker has been NotReady, so it restarts the timer from zero.

stage:
  steps:
    - {step: takeover/controller-manager, lesson: true}
    - step: tolerated/worker-1/2
      lesson: true
      sentence: The new controller manager taints worker-1 again, and the 300 s begin anew.
    - {step: normal/heartbeats, lesson: false}
    - {step: not-ready/worker-1, lesson: false}
