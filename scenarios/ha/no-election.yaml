ksim: 1
name: no-election
title: Leader election is disabled, and two controller managers are running
level: intermediate
claims: [C35]
lesson: |
  Controllers compare the actual state with the desired state, and correct any difference. When two controller managers
  are active, both see that four pods are missing, and each creates four. Then both see that there are too many, and
  each deletes some. They may delete too many, and the cycle starts again.

  With a ReplicaSet, this does no lasting harm, because its pods are interchangeable. With a Job it does: the program
  may run twice, and you cannot take back an email or a payment once it has been sent.

  So leave `--leader-elect` at its default, `true`, for both the controller manager and the scheduler. If you write your
  own controller, add leader election before you run two replicas of it.
duration: 1m40s
try: [leader-elect=true]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 2
  etcd: 3
  workers: 2
  flags:
    kube-controller-manager: {leader-elect: false}
  addons: true

files:
  admin:
    web.yaml: |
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
            containers:
              - name: web
                image: nginx:1.28

steps:
  - name: an application with four pods is created
    at: 30s
    run: kubectl apply -f web.yaml
  - name: many pods were created, and four are left
    at: 1m
    run: |
      echo "$(kubectl get events | grep -c 'Created pod') pods were created. These are left:"
      kubectl get pods
    output: pods were created
  - name: a Job that should run once is created
    at: 1m10s
    run: kubectl create job payment --image busybox -- sh -c 'sleep 5'

expect:
  - name: both controller managers are active
    always: leaders("kube-controller-manager") == ["cp-1", "cp-2"]
    steady: true
  - name: more pods are created than requested
    eventually: podsOf("web").size() > 4
    between: [30s, 31s]
  - name: the extra pods are deleted
    finally: podsOf("web").size() == 4 && podsOf("web").ready().size() == 4
  - name: the Job's program is started twice
    eventually: events.filter(e, e.reason == "Started" && e.involvedObject.name.startsWith("payment-")).size() == 2
    between: [1m10s, 1m13s]

questions:
  - before: an application with four pods is created
    ask: Two controller managers are active, and neither knows about the other. You ask for four pods. What happens?
    choices:
      - four pods are created
      - more than four are created, and the extra ones are deleted
      - eight pods are created and stay
      - the API server rejects the second controller manager
    answer: 2
    shown: more pods are created than requested
    at: 20s
    holds:
      - events.filter(e, e.reason == "SuccessfulCreate" && e.involvedObject.name.startsWith("web")).size() == 4
      - events.filter(e, e.reason == "SuccessfulCreate" && e.involvedObject.name.startsWith("web")).size() > 4 && podsOf("web").size() == 4
      - podsOf("web").size() == 8
      - leaders("kube-controller-manager").size() == 1
    because: Both see four missing pods, and each creates them. Then both delete some, and may have to create more again.
  - before: a Job that should run once is created
    ask: A Job pays a bill. You create it once. How many times does its program start?
    choices: [once, twice, never]
    answer: 2
    shown: the Job's program is started twice
    at: 20s
    holds:
      - events.filter(e, e.reason == "Started" && e.involvedObject.name.startsWith("payment-")).size() == 1
      - events.filter(e, e.reason == "Started" && e.involvedObject.name.startsWith("payment-")).size() == 2
      - events.filter(e, e.reason == "Started" && e.involvedObject.name.startsWith("payment-")).size() == 0
    because: Each controller manager creates a pod for it, and both programs start before the extra pod is removed.

stage:
  steps:
    - step: too-many/web
      reason: Neither knows what the other is creating. Then the extra pods are deleted.
    - {step: do/many-pods-were-created-and-four-are-left, lesson: true}
    - {step: too-many/payment, lesson: true}
    - {step: deleted/payment, lesson: false}
