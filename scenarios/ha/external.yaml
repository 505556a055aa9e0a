ksim: 1
name: external
title: "One machine dies, and etcd stops on another: the external topology"
level: intermediate
claims: [C37, C38]
lesson: |
  In the external etcd topology, etcd runs on separate machines. Here there are three of them, plus two control plane
  nodes. Each API server has the endpoints of all etcd members (`--etcd-servers`) and uses the ones that respond.

  So the two faults do not add up. When a control plane node dies, it does not take an etcd member with it, and when an
  etcd member stops, it does not take an API server with it. The same two faults bring down a cluster with three stacked
  control plane nodes, as the `stacked` scenario shows.

  The price is two more machines and more work: `kubeadm` does not manage external etcd, so you have to install it,
  upgrade it and renew its certificates yourself. In real life, this pays off in large clusters, or when etcd needs
  dedicated disks.
duration: 4m
try: [etcd=1]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 2
  etcd: 3
  workers: 1

traffic:
  - {name: writes, api: write, every: 1s}

steps:
  - name: the API server lists all etcd members
    at: 30s
    run: ssh cp-2 grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml
    output: etcd-1.*etcd-2.*etcd-3
  - name: cp-1 loses power
    at: 1m
    run: fault crash cp-1
  - name: etcd stops on etcd-1
    at: 2m
    run: ssh etcd-1 systemctl stop etcd
  - name: a ConfigMap can be created
    at: 3m
    run: kubectl create configmap note --from-literal=a=b

expect:
  - name: losing cp-1 does not take down an etcd member
    always: '!machines["cp-1"].up && etcd.members.all(m, etcd.members[m].up)'
    between: [1m, 2m]
  - name: losing an etcd member does not take down an API server
    always: '!etcd.members["etcd-1"].up && api.ready["cp-2"]'
    between: [2m10s, 4m]
  - name: writes succeed after both faults
    always: traffic["writes"].up
    between: [2m10s, 4m]
    steady: true

questions:
  - before: etcd stops on etcd-1
    ask: One of two control plane nodes is dead. Now one of three etcd members stops. What can users do?
    choices: [everything, only read, nothing that needs the API]
    answer: 1
    shown: writes succeed after both faults
    at: 1m
    holds:
      - traffic["writes"].up
      - etcd.quorum && !traffic["writes"].up
      - '!traffic["writes"].up'
    because: Two of three etcd members form a quorum, and one API server is enough.
