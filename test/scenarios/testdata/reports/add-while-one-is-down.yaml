# Report 12 of docs/trials/reports.md: https://github.com/etcd-io/etcd/issues/10499
ksim: 1
name: add-while-one-is-down
title: etcd refuses a fourth member while one of three is down
cluster: {kubernetes: v1.14, install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 0}
duration: 1m
steps:
  - {at: 10s, run: fault crash etcd-3}
  - at: 30s
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=https://etcd-1:2379 member add etcd-4 --peer-urls=https://10.0.0.99:2380
    exit: 1
    output: 'etcdserver: unhealthy cluster'
  - {run: ssh etcd-1 journalctl -u etcd, output: 'not healthy for reconfigure, rejecting member add'}
expect:
  - {name: there are still three, finally: etcd.members.size() == 3}
