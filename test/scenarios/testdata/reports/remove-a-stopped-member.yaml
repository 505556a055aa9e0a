# Report 11 of docs/trials/reports.md: https://github.com/etcd-io/etcd/issues/15710
ksim: 1
name: remove-a-stopped-member
title: etcd refuses to remove a member that was stopped just after the cluster started
# differs: ksim removes the member
cluster: {kubernetes: v1.26, install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 0}
duration: 2m
steps:
  - name: the members start, one is stopped and removed
    at: 10s
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379
      id=$(etcdctl member list | grep etcd-3 | cut -d, -f1)
      for m in etcd-1 etcd-2 etcd-3; do ssh $m systemctl stop etcd; done
      for m in etcd-1 etcd-2 etcd-3; do ssh $m systemctl start etcd & done; wait
      ssh etcd-3 systemctl stop etcd
      etcdctl member remove $id
    exit: 1
    output: 'etcdserver: unhealthy cluster'
expect:
  - {name: the member stays, finally: etcd.members.size() == 3 && etcd.quorum}
