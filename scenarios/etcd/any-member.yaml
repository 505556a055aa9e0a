ksim: 1
name: any-member
title: "A client can write through any etcd member: what if that one has lost the leader?"
level: intermediate
claims: [C39, C40]
lesson: |
  A client may connect to any member of etcd. One member is the leader, and the others are followers. A follower does
  not write anything by itself: it forwards the write to the leader, the leader decides, and the answer comes back the
  same way. So if the link to the leader has a latency of 300 ms, a write through that follower takes 600 ms.

  For a read, the member also asks the leader, to be sure that the answer is up to date (a linearizable read). With
  `--consistency=s` a member answers from its own copy, which may be old.

  A follower that cannot reach the leader cannot write, even if it can reach another follower. Members do not forward
  requests for each other.

  In real life, keep etcd's members close together, with a latency of a few milliseconds, and give clients the addresses
  of all members.
duration: 1m30s
try: [disk.fsync=200ms]

cluster:
  kubernetes: v1.36
  install: systemd
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 0

files:
  admin:
    etcd.env: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

steps:
  - name: etcd-1 becomes the leader
    at: 10s
    run: |
      . ./etcd.env
      all=https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379
      etcdctl --endpoints $all move-leader $(etcdctl --endpoints $all member list | grep etcd-1, | cut -d, -f1)
  - name: each member accepts a write
    at: 20s
    run: |
      etcdctl --endpoints https://etcd-1:2379 put colour red
      etcdctl --endpoints https://etcd-2:2379 put size large
      etcdctl --endpoints https://etcd-3:2379 put shape round
  - name: each member has all three values
    at: 30s
    run: etcdctl --endpoints https://etcd-2:2379 get "" --prefix --keys-only | grep -v registry
  - name: the link between etcd-3 and the leader becomes slow
    at: 40s
    run: fault slow-link etcd-1 etcd-3 300ms
  - name: a write through etcd-2 is fast
    at: 45s
    run: time etcdctl --endpoints https://etcd-2:2379 put colour blue
  - name: a write through etcd-3 goes to the leader and back
    at: 50s
    run: time etcdctl --endpoints https://etcd-3:2379 put colour green
  - name: etcd-3 cannot reach the leader, only etcd-2
    at: 1m
    run: fault partition etcd-3 etcd-1
  - name: a write through etcd-3 fails
    at: 1m2s
    run: etcdctl --endpoints https://etcd-3:2379 put colour yellow
    exit: 1
  - name: etcd-3 shows its own copy
    after: 0s
    run: |
      etcdctl --endpoints https://etcd-3:2379 get colour --consistency=s
      fault heal

expect:
  - name: etcd-1 stays the leader
    always: etcd.leader == "etcd-1"
    between: [11s, 1m30s]
  - name: without the leader etcd-3 gets no writes, not even from etcd-2
    always: etcd.members["etcd-3"].applied < etcd.members["etcd-2"].applied
    between: [1m3s, 1m7s]
  - name: all members have the same data in the end
    finally: etcd.members.all(m, etcd.members["etcd-1"].applied - etcd.members[m].applied < 5)
    steady: true

questions:
  - before: etcd-3 cannot reach the leader, only etcd-2
    ask: The link between etcd-3 and the leader is cut, but both can reach etcd-2. What happens to a write that a client sends to etcd-3?
    choices: [etcd-3 keeps it and tells the others later, etcd-2 forwards it to the leader, it fails]
    answer: 3
    shown: without the leader etcd-3 gets no writes, not even from etcd-2
    at: 5s
    holds:
      - etcd.members["etcd-3"].applied > etcd.members["etcd-1"].applied
      - etcd.members["etcd-3"].applied >= etcd.members["etcd-2"].applied
      - etcd.members["etcd-3"].applied < etcd.members["etcd-1"].applied
    because: Only the leader decides on writes, and each member has to reach it directly.
