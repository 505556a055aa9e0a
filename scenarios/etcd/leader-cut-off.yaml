ksim: 1
name: leader-cut-off
title: The etcd leader is cut off from the other members, and gets a write
level: intermediate
claims: [C41]
lesson: |
  A leader appends each write to its log, and sends it to the followers. The write is committed when a majority of the
  members has it on disk. Only then is it applied, and only then does the client get its answer.

  A leader that is cut off does not know that at first. It appends the write, but cannot commit it, and the client waits
  in vain. The other two members are a majority. They elect a leader in a new term, and commit writes without the third.

  When the network is repaired, the old leader sees the higher term and follows. Its uncommitted entries are overwritten
  with the new leader's. No client was ever told that they had succeeded, so no promise is broken.

  A timeout does not tell you whether a write has happened: with other timing, it may still be committed. Read before you
  try again.
duration: 1m
try: [etcd=5]

cluster:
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
  - name: etcd-1 is cut off from the other members
    at: 20s
    run: fault partition etcd-1 etcd-2,etcd-3
  - name: a write to etcd-1 times out
    after: 0s
    run: etcdctl --endpoints https://etcd-1:2379 put colour/left red
    exit: 1
    output: '^Error: context deadline exceeded'
  - name: a write to etcd-2 succeeds
    at: 30s
    run: etcdctl --endpoints https://etcd-2:2379 put colour/right blue
    output: ^OK$
  - name: the network is repaired
    at: 40s
    run: fault heal
  - name: etcd-1 has only the second write
    at: 50s
    run: etcdctl --endpoints https://etcd-1:2379 get --prefix colour
    output: \Acolour/right\nblue\n?\z

expect:
  - name: the other two elect a new leader
    eventually: etcd.members["etcd-2"].term > etcd.members["etcd-1"].term && etcd.leader in ["etcd-2", "etcd-3"]
    between: [20s, 26s]
  - name: two of three members commit writes without the third
    always: etcd.members["etcd-2"].commit > etcd.members["etcd-1"].commit
    between: [31s, 40s]
  - name: the old leader follows the new one
    eventually: etcd.members["etcd-1"].role == "follower" && etcd.members["etcd-1"].term == etcd.term && etcd.members["etcd-1"].commit == etcd.members["etcd-2"].commit
    again: true
    between: [40s, 48s]
  - name: no acknowledged write is lost
    always: etcd.forgotten == 0
    steady: true

questions:
  - before: a write to etcd-1 times out
    ask: etcd-1 is the leader, and has just been cut off from the other two members. A client sends it a write. What is the answer?
    choices: ["OK, and the others get the write later", "OK, but the write is lost later", "none: the client times out"]
    answer: 3
    shown: the other two elect a new leader
    prints: ['^OK$', '^OK$', 'context deadline exceeded']
    because: A leader answers only when a majority of the members has stored the write. Alone, it is one of three.

stage:
  steps:
    - {step: do/etcd-1-becomes-the-leader, lesson: false}
    - step: do/etcd-1-is-cut-off-from-the-other-members
      lesson: true
      sentence: The leader, etcd-1, is cut off from the other members.
    - {step: do/a-write-to-etcd-1-times-out, lesson: true}
    - {step: elected, lesson: true}
    - {step: do/a-write-to-etcd-2-succeeds, lesson: true}
    - step: do/the-network-is-repaired
      lesson: true
      reason: Meanwhile, API requests that went to etcd-1 have hung, which can cost the controller manager and the scheduler their Leases.
    - step: following/etcd-1
      lesson: true
      reason: It sees the higher term, and copies the new leader's log.
    - step: do/etcd-1-has-only-the-second-write
      lesson: true
      reason: The first was never committed, so etcd-1 has dropped it.
