ksim: 1
name: etcd-restored-same-ids
title: Restored without a new token, etcd has its old IDs, and takes an old member for one of its own
# Recorded (12-etcd-snapshot-restore, second part): the member with the old data becomes a follower, ignores the snapshots
# that it is sent, for it believes to be further, and never serves a client.
level: advanced
duration: 5m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1, install: systemd}
steps:
  - name: a snapshot for all
    at: 10s
    on: etcd-1
    run: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=https://127.0.0.1:2379 snapshot save snap.db && scp snap.db etcd-2:
  - {name: something later, at: 30s, run: kubectl create configmap later}
  - {name: the API server stops, at: 1m, on: cp-1, run: systemctl stop kube-apiserver}
  - name: two members are restored, the third only stops and starts
    after: 1s
    on: admin
    run: |
      for m in etcd-3 etcd-1 etcd-2; do ssh $m systemctl stop etcd; done
      for m in etcd-1 etcd-2; do
        ssh $m "rm -rf /var/lib/etcd; etcdutl snapshot restore snap.db --name $m --data-dir /var/lib/etcd --initial-advertise-peer-urls https://$m:2380 --initial-cluster etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380"
        ssh $m systemctl start etcd
      done
      sleep 3
      ssh etcd-3 systemctl start etcd
  - name: the old one counts as a member and serves nobody
    at: 3m
    on: etcd-1
    run: etcdctl endpoint health --cluster
    exit: 1
    output: 'https://etcd-3:2379 is unhealthy: failed to commit proposal: context deadline exceeded'
  - {name: the API server starts, at: 3m10s, on: cp-1, run: systemctl start kube-apiserver}
expect:
  - {name: it was there, at: 50s, that: 'configmaps.exists(c, c.metadata.name == "later")'}
  - {name: the state is the snapshot's, always: '!configmaps.exists(c, c.metadata.name == "later")', between: [2m30s, 5m]}
  - {name: the old member is a follower, finally: 'etcd.members["etcd-3"].up && etcd.members["etcd-3"].role == "follower"'}
  - {name: the cluster works, finally: 'api.ready["cp-1"] && etcd.quorum'}
