# The hash covers old versions until they are compacted. Before v3.5.10, etcd refuses to hash the compacted revision itself.
# Source: hashByRev in server/storage/mvcc/kvstore.go, etcd v3.6; checked with etcd v3.4.16
ksim: 1
name: hashkv-after-a-compaction
params: {release: v1.34, status: 0}
# also: release=v1.21 status=1
cluster: {kubernetes: "${release}", controlPlanes: 3, workers: 0}
steps:
  - on: cp-1
    run: |
      export ETCDCTL_API=3
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl put a 1; etcdctl put a 2; rev=$(etcdctl put a 3 -w json | jq .header.revision); sleep 1
      hashes() { etcdctl endpoint hashkv --cluster --rev $rev | cut -d, -f2; }
      hashes > /tmp/hashes; etcdctl compact $((rev - 1)); sleep 1; hashes >> /tmp/hashes
      echo "equal hashes:" $(uniq -c /tmp/hashes | awk '{print $1}')
      etcdctl endpoint hashkv --rev $((rev - 1)); echo "status $?"
    output: '(?s)equal hashes: 3 3\n.*status ${status}'
