ksim: 1
name: far-zones
title: The control plane is spread across three distant regions
level: advanced
lesson: |
  Here a message takes 50 ms to get from one region to another, so a round trip takes 100 ms. The etcd leader
  acknowledges a write once one other member has it, which takes one round trip. Any other member must first forward the
  write to the leader and wait for the response, which makes two round trips. Reads that must be up to date
  (linearizable reads) cost the same.

  Distance alone does not trigger an election. The leader's heartbeats are delayed, but they still arrive every 100 ms.
  If the leader really is lost, the election takes three round trips on top of the election timeout.

  In real life, keep etcd members close together. OpenShift recommends round trips below 33 ms. For longer ones, etcd
  needs an election timeout of at least ten round trips. To serve distant regions, run a separate cluster in each.
duration: 1m30s
try: [apart=5ms]
params: {apart: 50ms}

cluster:
  topology: stacked
  controlPlanes: 3
  workers: 1
  zones: [europe, america, asia]
  loadBalancer: false
  network: {betweenZones: "${apart}"}

traffic:
  - {name: writes, api: write, every: 500ms, from: cp-1}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://cp-3:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

steps:
  - name: the client's local member becomes the leader
    at: 0s
    run: |
      . ./etcd.env
      etcdctl move-leader $(etcdctl member list | grep cp-1, | cut -d, -f1)
  - name: a member in another region becomes the leader
    at: 20s
    run: etcdctl move-leader $(etcdctl member list | grep cp-2, | cut -d, -f1)
  - name: the leader's region is lost
    at: 1m
    run: fault crash cp-2

expect:
  - name: with a local leader, a write takes one round trip
    at: 20s
    that: etcd.leader == "cp-1" && traffic["writes"].p50 > duration("100ms") && traffic["writes"].p50 < duration("110ms")
  - name: with a remote leader, a write takes two round trips
    at: 59s
    that: traffic["writes"].p50 > duration("200ms") && traffic["writes"].p50 < duration("210ms") && etcd.leader == "cp-2"
  - name: distance alone does not trigger an election
    never: etcd.members.exists(m, etcd.members[m].role == "candidate")
    between: [25s, 59s]
    steady: true
  - name: a lost leader is replaced within seconds
    eventually: '!machines["cp-2"].up && etcd.leader != "" && etcd.leader != "cp-2"'
    between: [1m1s, 1m6s]

questions:
  - before: a member in another region becomes the leader
    ask: >-
      A round trip between regions takes 100 ms, and so does a write when the etcd leader is local. How long does a
      write take when the leader is in another region?
    choices: [100 ms, 150 ms, 200 ms, 400 ms]
    answer: 3
    shown: with a remote leader, a write takes two round trips
    at: 39s
    holds:
      - traffic["writes"].p50 < duration("125ms")
      - traffic["writes"].p50 >= duration("125ms") && traffic["writes"].p50 < duration("175ms")
      - traffic["writes"].p50 >= duration("175ms") && traffic["writes"].p50 < duration("300ms")
      - traffic["writes"].p50 >= duration("300ms")
    because: The write travels to the leader, the leader waits for one other member, and the acknowledgement travels back.
