# Measured with v1.36.0: three control plane nodes at rest write 2.17 times a second. Their timers give 2.2 at most, and
# 2.1 if each period were 4 % longer, which is the jitter of a node's lease. Without peer leases it would be 1.9.
ksim: 1
name: writes-at-rest
title: A cluster at rest writes as often as a real one
duration: 6m
cluster: {controlPlanes: 3, workers: 0}
steps:
  - at: 1m
    on: cp-1
    run: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      revision() { etcdctl endpoint status -w json | jq '.[0].Status.header.revision'; }
      before=$(revision); sleep 200; echo "a second, times 100: $((($(revision) - before) / 2))"
    output: ': (21[0-9]|220)$'
