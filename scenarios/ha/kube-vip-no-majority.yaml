ksim: 1
name: kube-vip-no-majority
title: etcd loses its majority, and kube-vip gives up the address of the API
level: advanced
lesson: |
  kube-vip keeps its Lease in the cluster that it serves. Without a majority of etcd no Lease can be renewed, so **no node
  has the address**, although every API server still runs.

  That misleads whoever is on call. kubectl reports a timeout or `no route to host`, which looks like a fault of the
  network. The API servers could still say what is wrong, and answer some reads from their caches, but only at their
  nodes' own addresses: `kubectl --server https://cp-1:6443 get --raw /readyz`. Keep such a kubeconfig file ready.

  kube-vip needs no repair. When etcd has a majority again, one of the instances takes the Lease and the address.
duration: 2m10s
try: [etcd=5]

cluster:
  topology: external
  controlPlanes: 3
  etcd: 3
  workers: 2
  loadBalancer: {kind: kube-vip}

steps:
  - name: two of three etcd servers lose power
    at: 10s
    run: fault crash etcd-1 etcd-2
  - name: the administrator cannot reach the shared address
    at: 40s
    run: kubectl get --raw /version --request-timeout 5s
    exit: 1
  - name: an API server answers under its node's own name
    at: 50s
    run: kubectl --server https://cp-1:6443 get --raw /version | grep gitVersion
  - name: the etcd servers are switched on again
    at: 55s
    run: fault start etcd-1 etcd-2

expect:
  - name: no node has the address
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    between: [19s, 35s]
  - name: all API servers still run
    always: '["cp-1", "cp-2", "cp-3"].all(m, "kube-apiserver" in machines[m].processes)'
    between: [0s, 1m]
    steady: true
  - name: a node takes the address when etcd is back
    eventually: machines.exists(m, "lb" in machines[m].addresses)
    again: true
    between: [1m15s, 2m10s]

questions:
  - before: two of three etcd servers lose power
    ask: The control plane nodes and their API servers keep running. Which node has the shared address 40 seconds later?
    choices: [one of them, all three, none]
    answer: 3
    shown: no node has the address
    at: 40s
    holds:
      - machines.filter(m, "lb" in machines[m].addresses).size() == 1
      - machines.filter(m, "lb" in machines[m].addresses).size() == 3
      - machines.filter(m, "lb" in machines[m].addresses).size() == 0
    because: The holder cannot renew its Lease without etcd, and no other instance can take the Lease.
