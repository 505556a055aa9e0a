ksim: 1
name: toleration-seconds
title: Two applications with different tolerations lose the same worker
level: intermediate
claims: [C06]
lesson: |
  Each pod decides for itself how long it waits for a node that is gone. The node gets the taint
  `node.kubernetes.io/unreachable` with the NoExecute effect, and the pod's toleration for it may have
  `tolerationSeconds`. Here `quick` has 10; `patient` sets nothing and gets the default, 300.

  The wait begins only when the node is NotReady, 50 s after its last heartbeat. So even with `tolerationSeconds: 0` it
  takes most of a minute.

  A short wait has a price. If only the network fails, for two minutes, the pod is replaced even though it is still
  running, and both copies run in the meantime. Stateless web servers can cope with that. Add the same toleration for
  `node.kubernetes.io/not-ready`: a node gets that taint when its kubelet itself reports a problem.
duration: 9m
try: [node-monitor-grace-period=20s]

cluster:
  topology: single
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: quick
    spec:
      replicas: 3
      selector:
        matchLabels: {app: quick}
      template:
        metadata:
          labels: {app: quick}
        spec:
          tolerations:
            - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
            - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
          containers:
            - name: web
              image: nginx:1.28
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: patient
    spec:
      replicas: 3
      selector:
        matchLabels: {app: patient}
      template:
        metadata:
          labels: {app: patient}
        spec:
          containers:
            - name: web
              image: nginx:1.28

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: quick has been replaced, patient has not
    at: 3m
    run: kubectl get pods -o wide --sort-by=.metadata.name
    output: ^quick.* Terminating 

expect:
  - name: worker-1 is NotReady after the grace period
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [1m38s, 1m58s]
  - name: quick's pod is replaced 10 s later
    eventually: podsOf("quick").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [1m48s, 2m10s]
  - name: patient's pod is replaced after 300 s
    eventually: podsOf("patient").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [6m38s, 7m]

questions:
  - before: worker-1 loses power
    ask: |
      The pods of the quick Deployment have tolerationSeconds: 10. worker-1 loses power with one of them on it. When
      does a new pod run elsewhere?
    choices: [after about 10 seconds, after about a minute, after almost 6 minutes]
    times: [10s, 1m, 6m]
    answer: 2
    shown: quick's pod is replaced 10 s later
    because: |
      The 10 s timer starts when the node gets its taint. Before that, the cluster has to notice that the node is gone,
      which takes 50 s.

stage:
  steps:
    - step: do/quick-has-been-replaced-patient-has-not
      sentence: The quick pod has been replaced, and the patient pod has not.
      reason: patient has the default toleration, and waits for 300 s.
