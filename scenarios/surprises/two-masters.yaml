ksim: 1
name: two-masters
title: One of two control plane nodes loses power
level: intermediate
claims: [C36, C44, C45]
lesson: |
  Two control plane nodes look safer than one. They are not: the cluster now stops when either machine dies, so it stops
  twice as often.

  Each control plane node also runs a member of etcd, the cluster's database. For every write, and for every read that
  must be up to date, etcd needs more than half of its members, the quorum. With two members, that means both. The API
  server on the remaining node is running, but it cannot do anything without etcd.

  With three control plane nodes the quorum is two, and one may die. So run either one or three, and stay at two only
  for the minutes between the second and the third `kubeadm join`.

  If the dead node will not return, you can continue with a single-member cluster: see `two-of-three-lost`.
duration: 8m
try: [controlPlanes=3]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 2
  workers: 1
  addons: true

traffic:
  - {name: writes, api: write, every: 1s}

steps:
  - name: one of the two control plane nodes loses power
    at: 1m
    run: fault crash cp-2
  - name: the other one cannot even list the nodes
    at: 2m
    run: kubectl --server https://cp-1:6443 --request-timeout 20s get nodes
    exit: 1
  - name: the dead control plane node is switched on again
    at: 4m
    run: fault start cp-2

expect:
  - name: one of two members is not a quorum
    always: '!etcd.quorum'
    between: [1m5s, 4m]
  - name: no write succeeds, although one node is healthy
    always: '!traffic["writes"].up && machines["cp-1"].up'
    between: [1m15s, 4m]
  - name: with both nodes the API is back
    eventually: traffic["writes"].up
    again: true
    between: [4m15s, 6m]

questions:
  - before: one of the two control plane nodes loses power
    ask: A cluster has two control plane nodes behind a load balancer. One loses power. What can you still do with the API?
    choices:
      - everything, since the load balancer sends all requests to the other control plane node
      - nothing
      - read, but not write
    answer: 2
    shown: no write succeeds, although one node is healthy
    at: 1m
    holds:
      - traffic["writes"].up
      - '!etcd.quorum && !traffic["writes"].up'
      - etcd.quorum && !traffic["writes"].up
    because: |
      etcd has one member on each control plane node. With two members, a quorum requires both, and reads need a quorum
      too.

stage:
  steps:
    - step: do/the-other-one-cannot-even-list-the-nodes
      deciding: Unable to connect
