ksim: 1
name: any-member
title: "A client can write through any etcd member: what if that member cannot reach the leader?"
level: intermediate
claims: [C39, C40]
lesson: |
  A client can connect to any etcd member. One member is the leader, and the others are followers. A follower never
  commits a write on its own: it forwards the write to the leader, the leader commits it, and the response comes back
  the same way. So if the link to the leader has a latency of 300 ms, a write through that follower takes 600 ms.

  For a read, the member also checks with the leader to make sure its response is up to date (a linearizable read). With
  `--consistency=s`, the member responds from its local copy, which may be stale.

  A follower that cannot reach the leader cannot write, even if it can reach another follower. Followers do not relay
  requests for each other.

  In real life, keep etcd members close together, within a few milliseconds of each other, and give clients the
  endpoints of all members.
duration: 1m30s
params: {cutFrom: etcd-1}
try: [cutFrom=etcd-2]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 0
  addons: true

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
    output: ^real\s+0m0\.0
  - name: a write through etcd-3 goes to the leader and back
    at: 50s
    run: time etcdctl --endpoints https://etcd-3:2379 put colour green
    output: ^real\s+0m0\.[6-9]
  - name: etcd-3 can reach etcd-2, but not the leader
    at: 1m
    run: fault partition etcd-3 ${cutFrom}
  - name: a write through etcd-3 fails
    at: 1m2s
    run: etcdctl --endpoints https://etcd-3:2379 put colour yellow
    exit: 1
    output: '^Error: context deadline exceeded'
  - name: etcd-3 responds from its local copy
    after: 0s
    run: |
      etcdctl --endpoints https://etcd-3:2379 get colour --consistency=s
      fault heal

expect:
  - name: etcd-1 stays the leader
    always: etcd.leader == "etcd-1"
    between: [11s, 1m30s]
  - name: cut off from the leader, etcd-3 gets no writes, not even via etcd-2
    always: etcd.members["etcd-3"].applied < etcd.members["etcd-2"].applied
    between: [1m3s, 1m7s]
  - name: all members have the same data in the end
    finally: etcd.members.all(m, etcd.members["etcd-1"].applied - etcd.members[m].applied < 5)
    steady: true

questions:
  - before: etcd-3 can reach etcd-2, but not the leader
    ask: The link between etcd-3 and the leader is cut, but both can reach etcd-2. What happens to a write that a client sends to etcd-3?
    choices: [etcd-3 stores it and passes it on later, etcd-2 forwards it to the leader, it fails]
    answer: 3
    shown: cut off from the leader, etcd-3 gets no writes, not even via etcd-2
    at: 5s
    holds:
      - etcd.members["etcd-3"].applied > etcd.members["etcd-1"].applied
      - etcd.members["etcd-3"].applied >= etcd.members["etcd-2"].applied
      - etcd.members["etcd-3"].applied < etcd.members["etcd-1"].applied
    because: Only the leader can commit writes, and each member has to reach it directly.

stage:
  steps:
    - {step: do/etcd-1-becomes-the-leader, lesson: false}
    - {step: do/each-member-accepts-a-write, lesson: true}
    - step: do/a-write-through-etcd-2-is-fast
      lesson: true
      reason: etcd-2 forwards it to the leader over a link that is still fast.
    - step: do/the-link-between-etcd-3-and-the-leader-becomes-slow
      lesson: true
      sentence: The link between etcd-3 and the leader, etcd-1, becomes slow.
    - step: do/a-write-through-etcd-3-goes-to-the-leader-and-back
      lesson: true
      reason: The slow link adds 300 ms in each direction.
    - {step: do/etcd-3-can-reach-etcd-2-but-not-the-leader, lesson: true}
    - step: do/a-write-through-etcd-3-fails
      lesson: true
      reason: It has to go to the leader, and followers do not relay for each other.
    - {step: no-leader/etcd-3, lesson: true}
