ksim: 1
name: far-zones
title: The control plane is spread over three distant regions
level: advanced
lesson: |
  Here a message needs 50 ms from one region to the next, so a round trip takes 100 ms. etcd's leader confirms a write
  when one other member has it: that is one round trip. Any other member first has to send the write to the leader and
  wait for the answer: two round trips. Reads that must be up to date cost the same.

  Distance alone causes no election. The leader's heartbeats arrive late, but they still arrive every 100 ms. When the
  leader is really lost, the election needs three round trips on top of the timeout.

  In real life, keep the members of etcd close together. OpenShift suggests round trips below 33 ms. For longer ones,
  etcd wants an election timeout of at least ten round trips. To serve distant regions, run a cluster in each of them.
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
  - name: the member beside the client becomes the leader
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
  - name: beside the leader a write takes one round trip
    at: 20s
    that: etcd.leader == "cp-1" && traffic["writes"].p50 > duration("100ms") && traffic["writes"].p50 < duration("110ms")
  - name: with the leader elsewhere it takes two
    at: 59s
    that: traffic["writes"].p50 > duration("200ms") && traffic["writes"].p50 < duration("210ms") && etcd.leader == "cp-2"
  - name: distance alone causes no election
    never: etcd.members.exists(m, etcd.members[m].role == "candidate")
    between: [25s, 59s]
    steady: true
  - name: a lost leader is replaced within seconds
    eventually: '!machines["cp-2"].up && etcd.leader != "" && etcd.leader != "cp-2"'
    between: [1m1s, 1m6s]

questions:
  - before: a member in another region becomes the leader
    ask: A round trip between regions takes 100 ms, and so does a write beside etcd's leader. How long does it take when the leader is in another region?
    choices: [100 ms, 150 ms, 200 ms, 400 ms]
    answer: 3
    shown: with the leader elsewhere it takes two
    at: 39s
    holds:
      - traffic["writes"].p50 < duration("125ms")
      - traffic["writes"].p50 >= duration("125ms") && traffic["writes"].p50 < duration("175ms")
      - traffic["writes"].p50 >= duration("175ms") && traffic["writes"].p50 < duration("300ms")
      - traffic["writes"].p50 >= duration("300ms")
    because: The write travels to the leader, the leader waits for one other member, and the confirmation travels back.
