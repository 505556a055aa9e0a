ksim: 1
name: countdown
title: A worker dies, and a minute before the eviction the controller manager crashes
level: advanced
claims: [C01, C33]
lesson: |
  The pods of a dead worker are replaced after 300 s (`tolerationSeconds`). The controller manager keeps track of this
  time only in memory. When it crashes, another one takes over after about 15 s. It knows from the API that the worker
  is NotReady, but not since when. So it removes the taint that drives the pods away, adds it again, and starts counting
  from 0.

  Here the crash came a minute before the end, and the application was short of a pod for ten minutes instead of six. If
  another controller manager takes over every few minutes, the pods are never replaced.

  In real life, when pods are not replaced in time, check how long the current controller manager has been active
  (`kubectl describe lease -n kube-system kube-controller-manager`, Acquire Time). If you know that the worker stays
  dead, delete its Node object instead of waiting.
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
  - name: a minute before the eviction the controller manager crashes
    at: 5m45s
    run: fault kill kube-controller-manager@holder/kube-controller-manager

expect:
  - name: another controller manager takes over
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [5m58s, 6m7s]
  - name: the pod is evicted five minutes after that, not after the crash of the worker
    eventually: podsOf("web").on("worker-1").terminating().size() == 1
    between: [10m58s, 11m9s]
  - name: then it is replaced
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [10m58s, 11m11s]

questions:
  - before: a minute before the eviction the controller manager crashes
    ask: In one minute the dead worker's pod would be replaced. Now the active controller manager crashes. When is the pod replaced?
    choices: [in one minute as planned, "15 s later than planned, when another one has taken over", in about five minutes, never]
    times: [1m, 15s, 5m, ~]
    answer: 3
    shown: the pod is evicted five minutes after that, not after the crash of the worker
    because: The new controller manager does not know how long the worker has been NotReady, and starts counting from zero.
