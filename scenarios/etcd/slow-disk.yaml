ksim: 1
name: slow-disk
title: The etcd leader gets a slow disk
level: intermediate
lesson: |
  The etcd leader saves each write to its own disk, and does nothing else until that is done. If this takes 0.5 s, every
  write in the cluster takes at least that long. Reads are delayed as well, because they also depend on the leader.

  A new pod needs several writes in sequence: the Deployment, its ReplicaSet, the pod, its node assignment and its
  status. So three pods that used to be ready in 1 s now take 10 s. No machine is down and no request fails, so your
  monitoring may show nothing.

  A slow leader is worse than a dead one. Once you stop it, another member becomes the leader, and everything is as fast
  as before.

  In real life, give etcd fast, dedicated disks (SSDs). Monitor `etcd_disk_wal_fsync_duration_seconds`: 99% of fsyncs
  should take less than 10 ms. Make sure that the other members are healthy before you stop one.
duration: 2m
try: [election-timeout=5000]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 2

traffic:
  - {name: writes, api: write, every: 500ms, late: 200ms}
  - {name: reads, api: read, every: 500ms, late: 200ms}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

steps:
  - name: etcd-1 becomes the leader
    at: 10s
    run: |
      . ./etcd.env
      etcdctl move-leader $(etcdctl member list | grep etcd-1, | cut -d, -f1)
  - name: three pods start
    at: 20s
    run: kubectl create deployment before --image nginx --replicas 3
  - name: etcd-1's disk becomes slow
    at: 30s
    run: fault slow-disk etcd-1 500ms
  - name: three more pods start
    at: 40s
    run: kubectl create deployment during --image nginx --replicas 3
  - name: etcd-1's log shows the cause
    at: 1m10s
    run: ssh etcd-1 journalctl -u etcd | grep -m 1 -o 'leader failed[^"]*'
  - name: etcd is stopped on etcd-1
    at: 1m20s
    run: ssh etcd-1 systemctl stop etcd
  - name: three pods start without the slow member
    at: 1m40s
    run: kubectl create deployment after --image nginx --replicas 3

expect:
  - name: at first, three pods are ready within 2 seconds
    eventually: podsOf("before").ready().size() == 3
    between: [20s, 22s]
  - name: with the slow disk, they take 10 seconds
    eventually: podsOf("during").ready().size() == 3
    between: [47s, 55s]
  - name: every request is slow, but none fails
    at: 1m20s
    that: traffic["writes"].failed == 0 && traffic["writes"].late > 90
  - name: without the slow member, they are ready within 2 seconds again
    eventually: podsOf("after").ready().size() == 3
    between: [1m40s, 1m42s]

questions:
  - before: three more pods start
    ask: Three pods were ready after 1 s. Now each write to the leader's disk takes half a second. How long do three pods take?
    choices: ["1 s as before, because the other members are fast", "1.5 s", about 10 s, they never start]
    times: [1s, 1.5s, 10s, ~]
    answer: 3
    shown: with the slow disk, they take 10 seconds
    because: Starting a pod takes several writes in sequence, and each one has to wait for the leader's disk.

stage:
  steps:
    - step: running/during
      reason: That is more than 10 s after the command, because every write on the way waits for the disk.
