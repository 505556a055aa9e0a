ksim: 1
name: the-dead-flag
title: "v1.18 with --pod-eviction-timeout=2m: when are a dead worker's pods replaced?"
level: intermediate
claims: [C06]
lesson: |
  Up to v1.12, the controller manager's `--pod-eviction-timeout` decided when the pods of a dead node were replaced.
  Releases v1.13 to v1.26 still accept the flag, and ignore it without a warning. Since v1.27 the controller manager
  refuses to start if it is set.

  Today the node gets a taint, and each pod's `tolerationSeconds` sets how long it tolerates that taint. If a pod does
  not set it, the API server adds 300 s when the pod is created.

  To change that for all new pods, set `--default-unreachable-toleration-seconds` and
  `--default-not-ready-toleration-seconds` on the kube-apiserver. To change it for one application, add tolerations to
  its pod template: see `toleration-seconds`.
duration: 9m

cluster:
  kubernetes: v1.18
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
              image: nginx:1.17

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the API server has added two 300 s tolerations to every pod
    at: 4m
    run: kubectl get pods -o custom-columns=NAME:.metadata.name,NODE:.spec.nodeName,TOLERATES:.spec.tolerations[*].tolerationSeconds

expect:
  - name: NotReady 40 s after the last heartbeat
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m28s, 1m46s]
  - name: two minutes pass, and no pod is deleted
    at: 4m
    that: nodes["worker-1"].ready == "Unknown" && podsOf("web").size() == 3 && podsOf("web").terminating().size() == 0
  - name: its pod is replaced when the 300 s are over
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [6m30s, 6m52s]

questions:
  - before: worker-1 loses power
    ask: |
      This is v1.18, and the controller manager runs with --pod-eviction-timeout=2m. worker-1 loses power. When is its
      pod replaced?
    choices: [after 40 seconds, after 2 minutes, after almost 3 minutes, after almost 6 minutes]
    times: [40s, 2m, 3m, 6m]
    answer: 4
    shown: its pod is replaced when the 300 s are over
    because: |
      The flag is accepted and ignored. The node is NotReady after 40 s, and then the pod's own tolerationSeconds
      applies, 300 by default.
