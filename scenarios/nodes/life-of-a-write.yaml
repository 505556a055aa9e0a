ksim: 1
name: life-of-a-write
title: You ask for one more pod
level: beginner
lesson: |
  `kubectl` starts nothing. It sends one write to the **API server**, which stores it in **etcd** and answers. The rest
  is done by components that watch the API server, and each of them does one thing:

  1. The **controller manager** sees that a pod is missing, and creates a Pod object. It has no node yet.
  2. The **scheduler** sees a pod without a node, and writes the name of a node into it.
  3. The **kubelet** on that node sees a pod with its name, starts the container, and reports that it runs.

  They never talk to each other. Each reads from the API server and writes to it.

  So "scaled" means only that your wish is stored. To wait until it has come true, use `kubectl rollout status`.
params: {replicas: 3}
duration: 40s
try: [workers=0, replicas=6]

cluster:
  topology: single
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}

steps:
  - name: web is scaled up
    at: 10s
    run: kubectl scale deployment web --replicas ${replicas}
    output: scaled
  - name: the new pod is running
    at: 20s
    run: kubectl get pods
    output: Running +0 +(9|10|11)s$

expect:
  - name: kubectl has ended, and the new container is not running yet
    eventually: >-
      deployments.exists(d, d.metadata.name == "web" && d.spec.replicas > 2) && !("kubectl" in machines["admin"].processes) &&
      machines.filter(m, machines[m].containers.exists(c, c.running && c.pod.startsWith("web-"))).size() == 2
    between: [10s, 11s]
  - name: the controller manager creates a pod without a node
    eventually: podsOf("web").exists(p, !has(p.spec.nodeName))
    between: [10s, 11s]
  - name: the scheduler chooses a node for it
    eventually: podsOf("web").pending().exists(p, has(p.spec.nodeName))
    between: [10s, 11s]
  - name: the kubelet starts it
    eventually: podsOf("web").ready().size() == ${replicas}
    between: [10s, 15s]

questions:
  - before: web is scaled up
    ask: web has two pods, and you ask for three. kubectl answers "scaled". What does that answer guarantee?
    choices: [the third pod is running, "its container has started, but may not be ready", only that the number 3 is stored in etcd]
    answer: 3
    shown: kubectl has ended, and the new container is not running yet
    at: 200ms
    holds:
      - podsOf("web").ready().size() == 3
      - machines.filter(m, machines[m].containers.exists(c, c.running && c.pod.startsWith("web-"))).size() == 3
      - deployments.exists(d, d.metadata.name == "web" && d.spec.replicas == 3)
    because: |
      The API server answers as soon as etcd has stored the change. Other components notice it afterwards, and do the
      work.

stage:
  steps:
    - step: do/web-is-scaled-up
      lesson: true
      sentence: kubectl asks the API server for three web pods instead of two.
    - {step: write/store, lesson: true}
    - {step: write/response, lesson: true}
    - {step: create/web, lesson: true}
    - {step: schedule/web, lesson: true}
    - {step: running/web, lesson: true}
    - step: do/the-new-pod-is-running
      lesson: true
      sentence: kubectl lists the new pod as Running.
      reason: The kubelet has reported that, with one more write.
