ksim: 1
name: cluster-id-mismatch
title: One of three etcd members is left out of a restore
level: advanced
claims: [C27]
lesson: |
  A restore does not modify the old etcd cluster. It creates a new one with its own cluster ID, which is derived from
  the members and from `--initial-cluster-token`. Members of different clusters ignore each other and log
  `request cluster ID mismatch`, so a member with old data cannot join the new cluster by accident.

  It can still do harm, though. etcd-3 is reachable, but it has no quorum. The API server has all three endpoints, and
  the requests it sends to etcd-3 hang. From time to time, the controller manager even loses its leader election Lease.

  In real life, stop all members before you restore, and restore every one of them. Use a new token each time. With the
  old token, the cluster ID may stay the same, and then the old member can join.
params: {token: restored, stopped: etcd-1 etcd-2}
try: [stopped=etcd-1 etcd-2 etcd-3, token=etcd-cluster]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 1
  addons: true

files:
  admin:
    restore.sh: |
      # typed on an etcd server: replaces its data by the snapshot
      systemctl stop etcd
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd \
        --name $(hostname) --initial-advertise-peer-urls https://$(hostname):2380 \
        --initial-cluster etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380 \
        --initial-cluster-token ${token} 2> /dev/null
      systemctl start etcd

traffic:
  - {name: reads, api: read, every: 1s}

steps:
  - name: a snapshot is saved
    at: 20s
    on: etcd-1
    run: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=https://127.0.0.1:2379 snapshot save snapshot.db
    output: Snapshot saved
  - name: etcd-1 and etcd-2 are restored, but etcd-3 is left out
    at: 30s
    on: admin
    run: |
      ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
      sleep 31 # the API server waits for its watches until the kubelet kills it
      scp etcd-1:snapshot.db .
      for server in ${stopped}; do ssh $server systemctl stop etcd; done
      for server in etcd-1 etcd-2; do
        scp snapshot.db restore.sh $server:
        ssh $server bash restore.sh &
      done
      wait
      ssh cp-1 mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
  - name: etcd-3 logs two different cluster IDs
    at: 2m
    run: |
      ssh etcd-3 journalctl -u etcd -o cat | grep 'cluster ID mismatch' | tail -1 |
        jq '{msg, "local-member-cluster-id", "remote-peer-cluster-id"}'
    output: cluster ID mismatch
  - name: etcd-3 is restored from the same file
    at: 4m
    run: |
      scp snapshot.db restore.sh etcd-3:
      ssh etcd-3 bash restore.sh

expect:
  - name: etcd-1 and etcd-2 form a working cluster
    always: etcd.quorum && etcd.members["etcd-1"].up && etcd.members["etcd-2"].up
    between: [1m15s, 4m]
    steady: true
  - name: etcd-3 is running, but does not belong to the new cluster
    always: '"etcd" in machines["etcd-3"].processes && !etcd.members["etcd-3"].up'
    between: [1m15s, 4m]
  - name: meanwhile, some requests fail
    at: 4m
    that: traffic["reads"].failed > 30
  - name: etcd-3 joins once it has been restored too
    eventually: etcd.members["etcd-3"].up
    again: true
    between: [4m, 4m20s]
  - name: then all requests succeed
    always: traffic["reads"].up
    between: [4m30s, 6m]
    steady: true

questions:
  - before: etcd-1 and etcd-2 are restored, but etcd-3 is left out
    ask: Two of three etcd members are restored from a snapshot. The third keeps running with the newer data. What happens?
    choices: [the third brings back the newer data, the third adopts the restored data, the third is ignored]
    answer: 3
    shown: etcd-3 is running, but does not belong to the new cluster
    at: 2m
    holds:
      - etcd.leader == "etcd-3"
      - etcd.members["etcd-3"].up
      - etcd.quorum && !etcd.members["etcd-3"].up
    because: A restore creates a new cluster with its own ID. Members with a different ID are ignored.

stage:
  steps:
    - {step: do/a-snapshot-is-saved, lesson: true}
    - {step: do/etcd-1-and-etcd-2-are-restored-but-etcd-3-is-left-out, lesson: true}
    - {step: cluster-id-mismatch, lesson: true}
    - step: no-leader/etcd-3
      lesson: true
      reason: It has the newer data, but it is alone in the old cluster.
    - step: do/etcd-3-logs-two-different-cluster-ids
      lesson: true
      deciding: cluster-id
    - step: do/etcd-3-is-restored-from-the-same-file
      lesson: true
      reason: Now it has the new cluster ID, and can join the others.
