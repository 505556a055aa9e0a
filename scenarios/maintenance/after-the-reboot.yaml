ksim: 1
name: after-the-reboot
title: A drained worker reboots
level: beginner
claims: [C08, C11]
lesson: |
  A drain marks the node as unschedulable. This is a field of the Node object (`spec.unschedulable`), not a setting on
  the machine, so a reboot does not clear it. The worker comes back as `Ready,SchedulingDisabled` and gets no pods. This
  is useful: you can inspect the machine before anything depends on it.

  `kubectl uncordon` clears the field. Nothing moves back: the pods that the drain moved to other workers stay there.
  Only new pods may land on the worker, such as those of the next rollout.

  If you forget to uncordon the worker, you will only find out at the next failure, when there is less spare capacity
  than you expected. So always finish maintenance with `kubectl get nodes`.
duration: 7m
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
  - name: worker-1 is drained
    at: 1m
    run: kubectl drain worker-1 --ignore-daemonsets
  - name: worker-1 reboots
    at: 2m
    run: ssh worker-1 reboot
    exit: any
  - name: it is Ready, and still unschedulable
    at: 4m
    run: kubectl get nodes
    output: Ready,SchedulingDisabled
  - name: worker-1 is uncordoned
    after: 30s
    run: kubectl uncordon worker-1
  - name: no pod has come back
    at: 5m30s
    run: kubectl get pods -o wide
    output: Running .* worker-[23]
  - name: web is scaled up by two pods
    after: 30s
    run: kubectl scale deployment web --replicas=5

expect:
  - name: after the reboot worker-1 is unschedulable
    at: 4m
    that: nodes["worker-1"].ready == "True" && nodes["worker-1"].spec.unschedulable
  - name: no pods move back after the uncordon
    at: 5m50s
    that: '!has(nodes["worker-1"].spec.unschedulable) && podsOf("web").on("worker-1").size() == 0'
  - name: new pods land on worker-1 again
    eventually: podsOf("web").on("worker-1").ready().size() > 0 && podsOf("web").ready().size() == 5
    between: [6m, 6m10s]

questions:
  - before: worker-1 reboots
    ask: worker-1 is drained, and reboots now. When it is Ready again, does it get new pods?
    choices: ["yes", only those that ran there before the drain, "no, not until somebody uncordons it"]
    answer: 3
    shown: after the reboot worker-1 is unschedulable
    at: 2m
    holds:
      - '!has(nodes["worker-1"].spec.unschedulable)'
      - ~
      - has(nodes["worker-1"].spec.unschedulable)
    because: Unschedulable is a field of the Node object in the API, and the reboot does not change it.
  - before: worker-1 is uncordoned
    ask: worker-1 is uncordoned now. Do the pods that ran there before the drain come back?
    choices: ["yes, at once", "yes, one after another", "no"]
    answer: 3
    shown: no pods move back after the uncordon
    at: 1m
    holds:
      - podsOf("web").on("worker-1").size() > 0
      - podsOf("web").on("worker-1").size() > 0
      - podsOf("web").on("worker-1").size() == 0
    because: Nothing moves a running pod. Only new pods may land on worker-1.

stage:
  steps:
    - {step: do/worker-1-is-drained, lesson: true}
    - {step: do/worker-1-reboots, lesson: true}
    - step: do/it-is-ready-and-still-unschedulable
      lesson: true
      sentence: worker-1 is Ready, and still unschedulable.
      reason: The cordon is stored in the API, not on the machine.
    - {step: do/worker-1-is-uncordoned, lesson: true}
    - {step: do/no-pod-has-come-back, lesson: true}
    - {step: do/web-is-scaled-up-by-two-pods, lesson: true}
    - {step: running/web, lesson: true}
