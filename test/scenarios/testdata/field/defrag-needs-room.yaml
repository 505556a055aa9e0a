# A defragmentation writes a second copy of the database, so it fails on a disk without room for one.
# Source: defrag in server/storage/backend/backend.go, etcd v3.6
ksim: 1
name: defrag-needs-room
cluster: {kubernetes: v1.34, controlPlanes: 3, workers: 0}
steps:
  - name: online
    on: cp-1
    run: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      seq 100000 > /tmp/value; for i in $(seq 30); do etcdctl put k$i < /tmp/value > /dev/null; done; sleep 1
      fallocate -l $(($(df -k /var/lib/etcd | awk 'NR==2 {print $4}') - 10000))K /var/lib/big
      etcdctl defrag 2>&1 || etcdctl endpoint health 2>&1
    output: '(?s)write /var/lib/etcd/member/snap/db.tmp.\d+: no space left on device.*is healthy'
  - name: offline
    on: cp-1
    run: mv /etc/kubernetes/manifests/etcd.yaml /root; sleep 40; etcdutl defrag --data-dir /var/lib/etcd
    exit: 1
    output: 'db.tmp.\d+: no space left on device'
  - {name: with room, on: cp-1, run: rm /var/lib/big; etcdutl defrag --data-dir /var/lib/etcd}
