ksim: 1
name: cordon
title: "A worker is cordoned: what happens to its pods?"
level: beginner
claims: [C09]
lesson: |
  `kubectl cordon` does one thing: it marks a node as unschedulable. The scheduler then places no new pods on it. The
  pods that are already there keep running, and keep serving users.

  `kubectl get nodes` shows such a node as `Ready,SchedulingDisabled`. It stays that way until you run
  `kubectl uncordon`. DaemonSet pods are still created there, since they belong on every node.

  Cordon a node that behaves strangely, so that you can investigate while no new pods land on it. To empty it before a
  repair, use `kubectl drain`, which cordons the node first and then evicts its pods.
duration: 8m
try: [workers=1]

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
  - name: worker-1 is cordoned
    at: 1m
    run: kubectl cordon worker-1
  - name: its pod keeps running
    at: 2m
    run: kubectl get pods -o wide
    output: Running .* worker-1
  - name: web is scaled up by three pods
    at: 3m
    run: kubectl scale deployment web --replicas=6
  - name: none of them is on worker-1
    after: 10s
    run: kubectl get pods -o wide
    output: Running +0 +(9|10|11)s .* worker-[23]

expect:
  - name: the pod on worker-1 keeps running
    always: nodes["worker-1"].spec.unschedulable && podsOf("web").on("worker-1").ready().size() == 1
    between: [1m1s, 3m]
  - name: the new pods run on the other workers
    eventually: podsOf("web").ready().size() == 6 && podsOf("web").on("worker-1").size() == 1
    between: [3m, 3m10s]

questions:
  - before: worker-1 is cordoned
    ask: worker-1 runs one of three pods. Now it is cordoned. What happens to that pod?
    choices: [it keeps running, it is moved to another worker, it is stopped until the worker is uncordoned]
    answer: 1
    shown: the pod on worker-1 keeps running
    at: 1m
    holds:
      - podsOf("web").on("worker-1").ready().size() == 1
      - podsOf("web").on("worker-1").size() == 0
      - podsOf("web").on("worker-1").size() == 1 && podsOf("web").on("worker-1").ready().size() == 0
    because: Cordoning only keeps new pods away. To empty a node, use kubectl drain.

stage:
  steps:
    - {step: do/worker-1-is-cordoned, lesson: true}
    - step: do/its-pod-keeps-running
      lesson: true
      sentence: The pod on worker-1 keeps running.
      reason: Only the scheduler looks at the cordon, and only for pods that have no node yet.
    - {step: do/web-is-scaled-up-by-three-pods, lesson: true}
    - {step: running/web, lesson: true}
    - step: do/none-of-them-is-on-worker-1
      lesson: true
      sentence: None of the new pods is on worker-1.
    - {step: create/web, lesson: false}
    - {step: schedule/web, lesson: false}
