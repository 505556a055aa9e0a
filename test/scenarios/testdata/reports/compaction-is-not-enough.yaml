# Report 14 of docs/trials/reports.md: https://github.com/etcd-io/etcd/issues/16779
ksim: 1
name: compaction-is-not-enough
title: A full etcd accepts writes again only after a defragmentation
cluster:
  {kubernetes: v1.28, install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 0, flags: {etcd: {quota-backend-bytes: 3000000}}}
duration: 2m
steps:
  - name: the quota is exceeded
    at: 10s
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379
      big=$(seq 10000); i=0
      while etcdctl put big/$i "$big" >/dev/null; do i=$((i+1)); done
    output: database space exceeded
  - name: deleting, compacting and disarming is not enough
    run: |
      etcdctl del --prefix big/
      etcdctl compact $(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')
      etcdctl alarm disarm
      sleep 5
      etcdctl put big/again "$big"
    exit: 1
    output: database space exceeded
  - {name: defragmenting is, run: 'etcdctl defrag; etcdctl alarm disarm; etcdctl put big/again "$big"', output: '^OK'}
expect:
  - {name: the API works, finally: 'api.ready["cp-1"]'}
