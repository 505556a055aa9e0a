ksim: 1
name: restored-each-alone
title: Three members are restored without the flags of a cluster; each is one of its own, and has the same IDs
duration: 2m
cluster: {install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 1}
steps:
  - name: every member is restored as if it were alone
    at: 10s
    run: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=https://etcd-1:2379 snapshot save snapshot.db
      for m in etcd-1 etcd-2 etcd-3; do
        scp snapshot.db $m:
        ssh $m "systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd"
      done
      for m in etcd-1 etcd-2 etcd-3; do ssh $m systemctl start etcd & done
expect:
  - {name: the member list has one entry, finally: etcd.members.size() == 1}
