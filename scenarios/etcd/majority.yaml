ksim: 1
name: majority
title: One of three etcd members gets a slow disk
level: intermediate
claims: [C41]
lesson: |
  The leader sends each write to all members at the same time. Each member writes it to its disk and confirms it. As soon
  as a majority has done that, the write is complete, and the client gets its answer. With three members that is the
  leader and one more.

  So a single member that is slow, or dead, delays nothing. It gets the missing writes later. When two of three are
  slow, the leader has to wait for one of them, and every write takes as long as the faster of the two.

  But a client that is connected to the slow member still has to wait, because that member answers only when it has the
  write itself.

  In real life, watch the disks of all members (the metric `etcd_disk_wal_fsync_duration_seconds`): one slow disk goes
  unnoticed until the next member fails.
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
  - name: the disk of etcd-3 becomes slow
    at: 20s
    run: fault slow-disk etcd-3 500ms
  - name: twenty writes take a second
    at: 30s
    run: time for i in {1..20}; do etcdctl --endpoints https://etcd-1:2379 put key $i; done
    output: real\s+0m0\.9
  - name: the disk of etcd-2 becomes slow, too
    at: 40s
    run: fault slow-disk etcd-2 500ms
  - name: now the same writes take more than 15 seconds
    at: 50s
    run: time for i in {1..20}; do etcdctl --endpoints https://etcd-1:2379 put key $i; done
    output: real\s+0m1[4-9]\.

expect:
  - name: many writes are complete that etcd-3 does not have yet
    eventually: '"etcdctl" in machines["admin"].processes && etcd.members["etcd-1"].applied - etcd.members["etcd-3"].applied > 5'
    between: [30s, 31s]
  - name: it soon has them, too
    eventually: t > duration("31s") && etcd.members["etcd-3"].applied == etcd.members["etcd-1"].applied
    between: [31s, 39s]
    steady: true
  - name: etcd-1 remains the leader
    always: etcd.leader == "etcd-1"
    between: [11s, 1m30s]

questions:
  - before: twenty writes take a second
    ask: The disk of one of three members needs half a second for each write. How does that affect writes through the leader?
    choices: [not at all, each takes half a second longer, they fail]
    answer: 1
    shown: many writes are complete that etcd-3 does not have yet
    at: 2s
    holds:
      - '!("etcdctl" in machines["admin"].processes)'
      - '"etcdctl" in machines["admin"].processes'
      - '!etcd.quorum'
    because: The leader and the fast follower are a majority, so the leader does not wait for the third member.
