ksim: 1
name: workers-one-by-one
title: The workers are upgraded one by one
level: beginner
claims: [C20, C22]
lesson: |
  Workers are usually upgraded one at a time. For each of them:

  1. `kubectl drain` empties the node: its pods are deleted, and new ones are created on other nodes.
  2. `kubeadm upgrade node` updates the node's configuration, using the new kubeadm.
  3. The kubelet package is upgraded, and the kubelet is restarted.
  4. `kubectl uncordon` lets the node accept pods again.

  Users notice nothing if the application has pods on several nodes. A pod should also keep serving for a few seconds
  after it is deleted (here with `preStop`), because requests still arrive until every kube-proxy has removed it.

  In the end the last worker is empty, because Kubernetes does not move running pods back. `kubectl rollout restart`
  spreads them again.

  In real life: a PodDisruptionBudget makes the drain wait until enough pods are ready.
params: {replicas: 3}
try: [replicas=1]

cluster:
  kubernetes: v1.35
  topology: single
  controlPlanes: 1
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: ${replicas}
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
          annotations:  # it needs 10 s to start
            container.ksim.dev/web: starts=10s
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
  - name: the control plane is upgraded first
    at: 10s
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
  - name: worker-1 is drained
    at: 5m
    on: admin
    run: kubectl drain worker-1 --ignore-daemonsets
  - name: worker-1 is upgraded
    after: 5s
    on: worker-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade node > /dev/null
      apt-get install -y kubelet=1.36.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: worker-1 is uncordoned
    after: 15s
    on: admin
    run: |
      kubectl uncordon worker-1
      kubectl get nodes
    output: ^worker-1 +Ready .*v1.36.0
  - name: the other workers follow, one after the other
    after: 10s
    run: |
      for node in worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node" > /dev/null
        ssh $node "apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet" > /dev/null
        sleep 15
        kubectl uncordon $node
        sleep 10
      done
  - name: where the pods are now
    run: kubectl get pods -o wide
    output: Running .* worker-[12]

expect:
  - name: no user request fails
    always: traffic["users"].failed == 0
    steady: true
  - name: worker-1 is empty while it is upgraded
    always: podsOf("web").on("worker-1").size() == 0 && has(nodes["worker-1"].spec.unschedulable)
    between: [5m15s, 5m30s]
  - name: then it is v1.36, and the others are not
    at: 5m45s
    that: nodes["worker-1"].status.nodeInfo.kubeletVersion == "v1.36.0" && nodes["worker-2"].status.nodeInfo.kubeletVersion == "v1.35.0"
  - name: in the end all workers are v1.36
    finally: '["worker-1", "worker-2", "worker-3"].all(n, nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.36.0")'
  - name: the last worker stays empty
    finally: podsOf("web").ready().size() == 3 && podsOf("web").on("worker-3").size() == 0

questions:
  - before: worker-1 is drained
    ask: Three workers with one pod each are drained, upgraded and uncordoned in turn. How many pods end up on the last one?
    choices: [none, one, all]
    answer: 1
    shown: the last worker stays empty
    at: 3m
    holds:
      - podsOf("web").on("worker-3").size() == 0
      - podsOf("web").on("worker-3").size() == 1
      - podsOf("web").on("worker-3").size() == 3
    because: Its pods have been replaced on the other nodes, and uncordon does not bring them back.

stage:
  lens: traffic
  steps:
    - {step: do/the-control-plane-is-upgraded-first, lesson: false}
    - step: do/worker-1-is-drained
      lesson: true
      sentence: The drain of worker-1 begins.
      reason: The control plane already runs v1.36. The scheduler puts no new pods on a drained node.
    - {step: replaced/web, lesson: true}
    - step: do/worker-1-is-upgraded
      lesson: true
      reason: The new kubeadm updates the configuration. Then the new kubelet is installed and restarted.
    - {step: do/worker-1-is-uncordoned, lesson: true}
    - step: do/the-other-workers-follow-one-after-the-other
      lesson: true
      reason: Each is drained, upgraded and uncordoned before the next.
    - {step: replaced/web/3, lesson: true}
    - step: do/where-the-pods-are-now
      lesson: true
      sentence: The last worker, worker-3, stays empty.
      reason: Kubernetes does not move running pods back.
