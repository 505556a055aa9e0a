# Report 13 of docs/trials/reports.md: https://github.com/etcd-io/etcd/issues/10353
ksim: 1
name: two-of-five-down
title: etcdctl calls a cluster unhealthy that works without two of its five members
cluster: {kubernetes: v1.14, install: systemd, topology: external, controlPlanes: 1, etcd: 5, workers: 0}
duration: 1m
steps:
  - {at: 10s, run: "ssh etcd-2 systemctl stop etcd; ssh etcd-5 systemctl stop etcd"}
  - at: 30s
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=$(seq 5 | sed 's|.*|https://etcd-&:2379|' | paste -s -d,) endpoint health
    exit: 1
    output: '(?s)(is healthy: successfully committed proposal.*){3}(is unhealthy: failed to connect.*){2}Error: +unhealthy cluster'
expect:
  - {name: it has a quorum, finally: etcd.quorum}
