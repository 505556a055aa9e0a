ksim: 1
name: workers-replaced
title: A new machine with the new release replaces an old worker
level: intermediate
claims: [C21]
lesson: |
  Instead of upgrading a worker you can replace it. A new machine gets the new packages and joins the cluster. Then the
  old one is drained, and removed with `kubectl delete node`. Most cloud providers upgrade this way, because a new
  machine there is only one command away.

  This has advantages. Capacity never shrinks. Nothing is left over from old releases. If the new machine does not work,
  the old one is still there.

  `kubeadm token create --print-join-command` prints the command for the new machine. The token in it is valid for 24 hours.

  Remember to delete the Node object. If you only switch the machine off, the node stays in the list as NotReady.

  In real life: the data on the old machine's disk is lost with it. Move local volumes first.
params: {prepare: drain --ignore-daemonsets}
try: [prepare=cordon]

cluster:
  kubernetes: v1.35
  topology: single
  controlPlanes: 1
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
              lifecycle:       # serve on until every kube-proxy knows that the pod is going
                preStop: {sleep: {seconds: 5}}
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: users, service: web, every: 200ms, timeout: 5s, from: cp-1}

steps:
  - name: worker-2 becomes an empty machine
    at: 5s
    run: |
      kubectl drain worker-2 --ignore-daemonsets && kubectl delete node worker-2
      ssh worker-2 kubeadm reset --force > /dev/null
  - name: the control plane is upgraded first
    after: 5s
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
  - name: a new machine joins
    at: 5m
    on: admin
    run: |
      JOIN=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh worker-2 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh worker-2 "apt-get install -y kubeadm=1.36.0-1.1 kubelet=1.36.0-1.1; $JOIN" > /dev/null
  - name: the old worker is drained
    after: 20s
    run: kubectl ${prepare} worker-1
  - name: the old worker is removed
    after: 5s
    run: |
      kubectl delete node worker-1
      fault crash worker-1
      kubectl get nodes
    output: ^worker-2 +Ready .*v1.36.0

expect:
  - name: no user request fails
    always: traffic["users"].failed == 0
    steady: true
  - name: the new worker joins with v1.36
    eventually: nodes.exists(n, n == "worker-2" && nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.36.0")
    between: [5m5s, 5m20s]
  - name: then both releases run side by side
    at: 5m25s
    that: nodes["worker-1"].status.nodeInfo.kubeletVersion == "v1.35.0" && nodes["worker-2"].status.nodeInfo.kubeletVersion == "v1.36.0"
  - name: until the drain, the old worker keeps its pods
    always: podsOf("web").on("worker-1").ready().size() == 2
    between: [1m, 5m25s]
  - name: in the end the new worker has all the pods
    finally: podsOf("web").on("worker-2").ready().size() == 2
  - name: the old worker is no longer listed
    finally: '!nodes.exists(n, n == "worker-1")'

questions:
  - before: a new machine joins
    ask: A new, empty worker joins the cluster. What happens to the pods on the old one?
    choices: [half of them move to the new worker, "nothing, until somebody drains the old worker"]
    answer: 2
    shown: until the drain, the old worker keeps its pods
    at: 20s
    holds:
      - podsOf("web").on("worker-1").ready().size() == 1
      - podsOf("web").on("worker-1").ready().size() == 2
    because: Kubernetes does not move running pods. New pods may go to the new worker.

stage:
  steps:
    - {step: do/worker-2-becomes-an-empty-machine, lesson: false}
    - step: do/the-control-plane-is-upgraded-first
      lesson: true
      reason: No kubelet may be newer than the API server.
    - step: do/a-new-machine-joins
      lesson: true
      sentence: A new machine, worker-2, gets the packages of v1.36 and runs kubeadm join.
    - {step: ready/worker-2, lesson: true}
    - {step: shown/until-the-drain-the-old-worker-keeps-its-pods, lesson: true}
    - step: do/the-old-worker-is-drained
      lesson: true
      sentence: The drain of the old worker begins.
    - {step: replaced/web/2, lesson: true}
    - step: do/the-old-worker-is-removed
      lesson: true
      sentence: The old worker is deleted from the API, and switched off.
      reason: Otherwise its Node would stay in the list as NotReady.
