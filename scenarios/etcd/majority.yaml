ksim: 1
name: majority
title: One of three etcd members gets a slow disk
level: intermediate
claims: [C41]
lesson: |
  The leader sends each write to all members at the same time. Each member writes it to disk and acknowledges it. As
  soon as a majority (the quorum) has done so, the write is committed and the client gets its response. With three
  members, that means the leader and one other.

  So a single slow or dead member causes no delay. It catches up later. When two of the three are slow, the leader has
  to wait for one of them, and every write takes as long as the faster of the two needs.

  A client connected to the slow member still has to wait, though, because that member responds only once it has the
  write itself.

  In real life, monitor the disks of all members (the metric `etcd_disk_wal_fsync_duration_seconds`). Otherwise, one
  slow disk goes unnoticed until another member fails.
duration: 1m30s
try: [network.latency=20ms]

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
  - name: etcd-3's disk becomes slow
    at: 20s
    run: fault slow-disk etcd-3 500ms
  - name: twenty writes take a second
    at: 30s
    run: time for i in {1..20}; do etcdctl --endpoints https://etcd-1:2379 put key $i; done
    output: real\s+0m0\.9
  - name: etcd-2's disk becomes slow too
    at: 40s
    run: fault slow-disk etcd-2 500ms
  - name: now the same writes take more than 15 seconds
    at: 50s
    run: time for i in {1..20}; do etcdctl --endpoints https://etcd-1:2379 put key $i; done
    output: real\s+0m1[4-9]\.

expect:
  - name: the leader commits many writes that etcd-3 does not have yet
    eventually: '"etcdctl" in machines["admin"].processes && etcd.members["etcd-1"].applied - etcd.members["etcd-3"].applied > 5'
    between: [30s, 31s]
  - name: etcd-3 soon catches up
    eventually: t > duration("31s") && etcd.members["etcd-3"].applied == etcd.members["etcd-1"].applied
    between: [31s, 39s]
    steady: true
  - name: etcd-1 remains the leader
    always: etcd.leader == "etcd-1"
    between: [11s, 1m30s]

questions:
  - before: twenty writes take a second
    ask: On one of three members, each disk write takes half a second. How does that affect writes through the leader?
    choices: [not at all, each takes half a second longer, they fail]
    answer: 1
    shown: the leader commits many writes that etcd-3 does not have yet
    at: 2s
    holds:
      - '!("etcdctl" in machines["admin"].processes)'
      - '"etcdctl" in machines["admin"].processes'
      - '!etcd.quorum'
    because: The leader and the fast follower form a quorum, so the leader does not wait for the third member.
