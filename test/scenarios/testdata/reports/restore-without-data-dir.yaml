# Report 16 of docs/trials/reports.md: https://sukantamaikap.com/posts/2023-12-12---etcd-backup-and-restore/etcd-backup-and-restore
ksim: 1
name: restore-without-data-dir
title: A restore without --data-dir writes below the current directory
cluster: {kubernetes: v1.27, controlPlanes: 1, workers: 0}
duration: 1m
steps:
  - at: 10s
    on: cp-1
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      kubectl create deployment web --image=nginx
      etcdctl snapshot save /root/snap.db
      kubectl delete deployment web
      mkdir /root/here; cd /root/here
      etcdctl snapshot restore /root/snap.db
      find . -name db
    output: '^./default.etcd/member/snap/db$'
expect:
  - {name: the cluster has not changed, finally: 'deployments.size() == 0 && api.ready["cp-1"]'}
