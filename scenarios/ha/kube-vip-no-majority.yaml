ksim: 1
name: kube-vip-no-majority
title: etcd loses its quorum, and kube-vip gives up the API's virtual IP
level: advanced
lesson: |
  kube-vip stores its Lease in the cluster that it serves. Without an etcd quorum, no Lease can be renewed, so **no node
  has the virtual IP**, even though every API server is still running.

  This misleads whoever is on call. kubectl reports a timeout or `no route to host`, which looks like a network problem.
  The API servers could still tell you what is wrong, and serve some reads from their caches, but only at their nodes'
  own addresses: `kubectl --server https://cp-1:6443 get --raw /readyz`. Keep a kubeconfig file ready for this.

  kube-vip itself needs no repair. Once etcd has a quorum again, one of the instances acquires the Lease and the virtual
  IP.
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
  - name: the administrator cannot reach the virtual IP
    at: 40s
    run: kubectl get --raw /version --request-timeout 5s
    exit: 1
  - name: an API server responds at its node's own address
    at: 50s
    run: kubectl --server https://cp-1:6443 get --raw /version | grep gitVersion
  - name: the etcd servers are switched on again
    at: 55s
    run: fault start etcd-1 etcd-2

expect:
  - name: no node has the address
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    between: [19s, 35s]
  - name: all API servers are still running
    always: '["cp-1", "cp-2", "cp-3"].all(m, "kube-apiserver" in machines[m].processes)'
    between: [0s, 1m]
    steady: true
  - name: a node takes the virtual IP when etcd is back
    eventually: machines.exists(m, "lb" in machines[m].addresses)
    again: true
    between: [1m15s, 2m10s]

questions:
  - before: two of three etcd servers lose power
    ask: >-
      Two of three etcd members lose power. The control plane nodes and their API servers keep running. Which node has
      the virtual IP 40 seconds later?
    choices: [one of them, all three, none]
    answer: 3
    shown: no node has the address
    at: 40s
    holds:
      - machines.filter(m, "lb" in machines[m].addresses).size() == 1
      - machines.filter(m, "lb" in machines[m].addresses).size() == 3
      - machines.filter(m, "lb" in machines[m].addresses).size() == 0
    because: Without etcd, the holder cannot renew its Lease, and no other instance can acquire it.
