ksim: 1
name: sts-poweroff
title: A machine dies, and with it a StatefulSet's pod
level: intermediate
lesson: |
  A StatefulSet gives each pod an identity, here db-1, and guarantees that two pods never have the same one: two
  databases that write to the same data would destroy it.

  After about six minutes the pod on the dead machine is marked for deletion. A Deployment would now create a
  replacement. The StatefulSet waits until the old pod is gone, and only the kubelet on its machine can confirm that.
  While the machine is off, the pod stays Terminating, for days if necessary.

  You know what the cluster cannot know: the machine is off. Make sure of that (cut its power; a machine that is only
  unreachable may still be writing), and then delete the pod with `--force`, or put the taint
  `node.kubernetes.io/out-of-service` on the node.
duration: 12m
try: [tolerationSeconds=60]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: db
    spec:
      serviceName: db
      replicas: 3
      selector:
        matchLabels: {app: db}
      template:
        metadata:
          labels: {app: db}
        spec:
          containers:
            - name: db
              image: postgres:17

steps:
  - name: db-1's machine loses power
    at: 1m
    run: fault crash $(kubectl get pod db-1 -o jsonpath='{.spec.nodeName}')
  - name: nine minutes later nothing has replaced it
    at: 10m
    run: kubectl get pods -o wide
    output: db-1 .*Terminating
  - name: the administrator force-deletes it
    after: 10s
    run: kubectl delete pod db-1 --force

expect:
  - name: db-1 is marked for deletion
    eventually: podsOf("db").terminating().size() == 1
    between: [6m38s, 7m2s]
  - name: it stays Terminating, and no other db-1 is created
    always: podsOf("db").size() == 3 && podsOf("db").terminating().size() == 1
    between: [7m2s, 10m]
  - name: after the forced deletion db-1 runs on another machine
    eventually: podsOf("db").ready().size() == 3
    again: true
    between: [10m10s, 10m30s]

questions:
  - before: db-1's machine loses power
    ask: db-1 is one of a StatefulSet's three pods, and its machine is off for good. When does a new db-1 start elsewhere?
    choices: [after about one minute, after about six minutes, not until somebody intervenes]
    answer: 3
    shown: it stays Terminating, and no other db-1 is created
    at: 8m
    holds:
      - podsOf("db").ready().size() == 3
      - podsOf("db").ready().size() == 3
      - podsOf("db").ready().size() == 2
    because: |
      A new db-1 is created only when the old one is gone, and only the dead machine's kubelet could confirm that.

stage:
  steps:
    - {step: do/db-1s-machine-loses-power, lesson: true}
    - {step: not-ready/worker-1, lesson: true}
    - {step: evicted/db, lesson: true}
    - {step: not-replaced/db, lesson: true}
    - step: do/nine-minutes-later-nothing-has-replaced-it
      lesson: true
      sentence: Nine minutes after the power loss, db-1 is still Terminating.
    - step: do/the-administrator-force-deletes-it
      lesson: true
      sentence: The administrator has made sure that the machine is off, and force-deletes the pod.
    - {step: replaced/db, lesson: true}
