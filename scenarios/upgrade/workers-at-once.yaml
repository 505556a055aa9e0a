ksim: 1
name: workers-at-once
title: All workers are drained and upgraded at once
level: beginner
claims: [C19]
lesson: |
  The quickest way to upgrade the workers is all at once. `kubectl drain` evicts the pods of a node: it deletes them,
  and their controller creates new ones. It also cordons the nodes, so that they get no new pods. When all workers are
  cordoned, the new pods have nowhere to go. They stay Pending, and the application is down.

  The outage lasts until the first worker accepts pods again, after `kubectl uncordon`. Here that takes a minute. It can
  take much longer: packages may download slowly, a machine may not boot, and large images have to be pulled again.

  In real life: do this only in an announced maintenance window, or on a test cluster. The scenarios
  `workers-one-by-one` and `workers-replaced` show better ways.
try: [workers=5]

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
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

traffic:
  - {name: users, service: web, every: 500ms, timeout: 5s, from: cp-1}

steps:
  - name: the control plane is upgraded first
    at: 10s
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
  - name: all workers are drained
    at: 5m
    on: admin
    run: kubectl drain worker-1 worker-2 worker-3 --ignore-daemonsets
  - name: the new pods are Pending
    after: 0s
    run: kubectl get pods
    output: Pending
  - name: all workers are upgraded
    after: 5s
    run: |
      for node in worker-1 worker-2 worker-3; do
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 > /dev/null; kubeadm upgrade node > /dev/null"
        ssh $node "apt-get install -y kubelet=1.36.0-1.1 > /dev/null; systemctl restart kubelet"
      done
  - name: the workers are uncordoned
    after: 15s
    run: |
      kubectl uncordon worker-1 worker-2 worker-3
      kubectl get nodes

expect:
  - name: the new pods cannot be scheduled
    eventually: podsOf("web").pending().size() == 3
    between: [5m, 5m15s]
  - name: the application is down
    always: '!traffic["users"].up'
    between: [5m15s, 5m45s]
  - name: the application responds again
    eventually: traffic["users"].up
    again: true
    between: [5m55s, 6m30s]
  - name: in the end all workers are v1.36
    finally: '["worker-1", "worker-2", "worker-3"].all(n, nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.36.0")'

questions:
  - before: all workers are drained
    ask: All three workers are drained at once. Where do their pods run fifteen seconds later?
    choices: [on the control plane node, still on the workers, "nowhere: they are Pending"]
    answer: 3
    shown: the new pods cannot be scheduled
    at: 15s
    holds:
      - podsOf("web").on("cp-1").size() == 3
      - podsOf("web").ready().size() > 0
      - podsOf("web").pending().size() == 3
    because: Drained nodes get no new pods, and the control plane node has a taint that keeps ordinary pods away.

stage:
  lens: traffic
  steps:
    - {step: do/the-control-plane-is-upgraded-first, lesson: false}
    - step: do/all-workers-are-drained
      lesson: true
      sentence: The drain of all workers begins.
      reason: The control plane already runs v1.36. All three Nodes are marked unschedulable.
    - step: evicted/web
      lesson: true
      sentence: Two web pods are evicted. The third follows a few seconds later.
    - {step: failing/users, lesson: true}
    - step: do/the-new-pods-are-pending
      lesson: true
      reason: Every worker is cordoned, and the control plane node has a taint.
    - {step: do/all-workers-are-upgraded, lesson: true}
    - {step: do/the-workers-are-uncordoned, lesson: true}
    - {step: recovered/users, lesson: true}
    - {step: pending/web, lesson: false}
