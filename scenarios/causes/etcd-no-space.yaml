ksim: 1
cause: etcd-no-space
title: Old revisions have filled etcd's database up to its quota, and the NOSPACE alarm blocks all writes
topics: [etcd]
level: advanced
source: https://github.com/etcd-io/etcd/issues/16779
complaint: changes-fail
touches: [etcd, api]
cluster: {flags: {etcd: {quota-backend-bytes: 16777216}}}
steps:
  - name: a job keeps rewriting a large ConfigMap
    run: |
      for size in 700000 20000; do
        head -c $size /dev/zero | tr '\0' x > /tmp/report
        for run in $(seq 1 60); do
          kubectl -n default create configmap report --from-file=/tmp/report || break
          kubectl -n default delete configmap report
        done
      done
      rm /tmp/report
evidence:
  - {run: 'kubectl -n ${namespace} create configmap test', shows: database space exceeded}
  - run: >-
      etcdctl --endpoints=https://${etcd}:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt
      --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key endpoint status --cluster -w table
    shows: NOSPACE
hints:
  - Try to create a ConfigMap, and read the error. Which component does it come from?
  - >-
    On admin, run etcdctl endpoint status -w table and etcdctl alarm list, with --endpoints=https://${etcd}:2379 and the
    certificates in /etc/kubernetes/pki/etcd. Deleted objects stay in the database as old revisions.
  - Run etcdctl compact with the current revision, then etcdctl defrag --cluster, and then etcdctl alarm disarm.
repair: |
  export ETCDCTL_ENDPOINTS=https://${etcd}:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
  export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
  etcdctl compact $(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')
  etcdctl defrag --cluster
  etcdctl alarm disarm
  sleep 30
explanation: |
  etcd keeps every revision of every key until it is compacted, and its file shrinks only when it is defragmented. When
  the file reaches `--quota-backend-bytes` (2 GiB by default, 16 MiB here), etcd raises the NOSPACE alarm and rejects
  writes. The alarm stays until you disarm it, and returns if the file is still too large. Monitor the database's size so
  that you can act earlier.
wrong:
  - name: only the alarm is disarmed
    run: >-
      etcdctl --endpoints=https://${etcd}:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt
      --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key alarm disarm
