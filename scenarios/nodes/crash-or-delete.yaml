ksim: 1
name: crash-or-delete
title: Three programs crash, and later their pods are deleted
level: beginner
lesson: |
  You describe what you want, and Kubernetes works to make the cluster match it. Two different components made these
  repairs:

  - The **kubelet** runs on every node. It starts the containers of the pods there, and restarts them when they crash.
    The pods stay the same, and the `RESTARTS` count goes up.
  - The **controller manager** runs in the control plane. It compares the desired state, three `web` pods, with the
    actual state. If three are missing, it creates three, and the new ones have new names.
duration: 90s
params: {replicas: 3, deleted: pods}
try: [deleted=deployments, replicas=6]

cluster: {workers: 3, addons: true}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: ${replicas}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}

steps:
  - name: the program in each pod crashes
    at: 20s
    run: fault kill $(kubectl get pods -o name)
  - name: ten seconds later
    after: 10s
    run: kubectl get pods
    output: Running +1 \(
  - name: somebody deletes all ${deleted}
    at: 1m
    run: kubectl delete ${deleted} --all
  - name: ten seconds after that
    after: 10s
    run: kubectl get pods
    output: Running +0 

expect:
  - name: each container is restarted in the same pod
    eventually: podsOf("web").ready().size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 1)
    between: [20s, 30s]
  - name: three new pods are running
    eventually: podsOf("web").ready().size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 0)
    again: true
    between: [1m, 1m10s]

questions:
  - before: the program in each pod crashes
    ask: The program in each of web's three pods crashes now. What does kubectl get pods show ten seconds later?
    choices: [the same three pods, three new pods, no pods]
    answer: 1
    shown: each container is restarted in the same pod
    at: 10s
    holds:
      - podsOf("web").size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 1)
      - podsOf("web").size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 0)
      - podsOf("web").size() == 0
    because: The kubelet on each node sees that a container has exited, and restarts it in the same pod.
  - before: somebody deletes all ${deleted}
    ask: Now somebody deletes all three pods. What does kubectl get pods show ten seconds later?
    choices: [the same three pods, three new pods, no pods]
    answer: 2
    shown: three new pods are running
    at: 10s
    holds:
      - podsOf("web").size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 1)
      - podsOf("web").size() == 3 && podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 0)
      - podsOf("web").size() == 0
    because: |
      The Deployment still wants three pods. The controller manager sees that they are missing, and creates new ones.

stage:
  steps:
    - step: do/ten-seconds-later
      sentence: Ten seconds later, kubectl lists the same three pods, each with one restart.
    - step: do/ten-seconds-after-that
      sentence: Ten seconds later, kubectl lists three pods with new names.
