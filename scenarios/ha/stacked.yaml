ksim: 1
name: stacked
title: "One machine dies, and etcd stops on another: the stacked topology"
level: intermediate
claims: [C36, C44]
lesson: |
  `kubeadm` puts an etcd member on every control plane node. This is called the stacked topology. It needs only three
  machines and is easy to set up, but losing a machine costs you two things at once: an API server and an etcd member.

  etcd needs a quorum: more than half of its members, here two of three. After the first failure, there are none to
  spare. When etcd then stops on a second machine, two API servers and one etcd member are still running, but nothing
  can be read or written.

  There is another dependency: each API server only uses its local etcd member.

  In real life, three stacked control plane nodes are enough for most clusters. Repair the first failure soon, and hold
  off on other maintenance until you have. The `external` scenario shows the same two faults in the other topology.
duration: 4m
try: [controlPlanes=5]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1

traffic:
  - {name: writes, api: write, every: 1s}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://cp-3:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

steps:
  - name: cp-3 loses power
    at: 1m
    run: fault crash cp-3
  - name: an etcd member is lost with it
    at: 1m30s
    run: |
      . ./etcd.env
      etcdctl endpoint health -w table
    exit: 1
  - name: etcd stops on cp-2
    at: 2m
    run: ssh cp-2 mv /etc/kubernetes/manifests/etcd.yaml /root/
  - name: nothing can be created
    at: 3m
    run: kubectl create configmap note --from-literal=a=b
    exit: 1

expect:
  - name: an API server and an etcd member are lost together
    always: '!api.ready["cp-3"] && !etcd.members["cp-3"].up'
    between: [1m1s, 4m]
  - name: the other two are enough
    always: traffic["writes"].up
    between: [1m30s, 2m]
    steady: true
  - name: the second fault costs etcd its quorum
    eventually: '!etcd.quorum'
    between: [2m, 2m10s]
  - name: all writes now fail
    always: '!traffic["writes"].up'
    between: [2m20s, 4m]

questions:
  - before: etcd stops on cp-2
    ask: One of three machines is dead. Now etcd stops on a second one, but its API server keeps running. What can users do?
    choices: [everything, only read, nothing that needs the API]
    answer: 3
    shown: all writes now fail
    at: 1m
    holds:
      - traffic["writes"].up
      - etcd.quorum && !traffic["writes"].up
      - '!etcd.quorum && !traffic["writes"].up'
    because: Only one of three etcd members is left, and a quorum needs two. An API server cannot serve requests without etcd.
