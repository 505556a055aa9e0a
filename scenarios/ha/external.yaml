ksim: 1
name: external
title: "One machine dies, and etcd stops on another: the external topology"
level: intermediate
claims: [C37, C38]
lesson: |
  In the external topology etcd runs on separate machines: here there are three of them, and two control plane nodes.
  Each API server has the addresses of all etcd members (`--etcd-servers`) and uses those that answer.

  So the two faults do not add up. When a control plane node dies, no etcd member is lost with it. When an etcd member
  stops, no API server is lost with it. The same two faults stop a cluster with three stacked control plane nodes, as
  the scenario `stacked` shows.

  The price is two more machines, and more work: `kubeadm` does not manage such an etcd, so you have to install it,
  upgrade it and renew its certificates yourself. In real life this pays off in large clusters, or if etcd needs its own
  disks.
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
  - name: the API server knows all members of etcd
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
  - name: the loss of cp-1 takes no etcd member away
    always: '!machines["cp-1"].up && etcd.members.all(m, etcd.members[m].up)'
    between: [1m, 2m]
  - name: the loss of an etcd member takes no API server away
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
    because: Two of three etcd members are a majority, and one API server is enough.
