# Measured with kube-apiserver v1.36.0 and 100 ms for each fsync of one follower: the API server beside the leader
# answered in 14 ms. The one beside the slow follower needed 404 ms (p10: 173 ms) for a write, and 488 ms for a read.
# Those clients were busier than these probes, so nearly all of their requests met a commit.
# The probes do not ask every 300 ms: that is the rhythm of the commits, so they could always fall between two.
# also: slow=cp-1 least=170ms most=500ms
ksim: 1
name: one-slow-local-etcd
title: A slow follower of etcd slows only the API server that uses it
duration: 20s
params: {slow: cp-2, least: 0s, most: 15ms}
cluster: {topology: stacked, workers: 1, loadBalancer: false}
traffic:
  - {name: writes, api: write, every: 130ms}
  - {name: reads, api: read, every: 170ms}
steps:
  - at: 0s
    on: cp-3
    run: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://cp-3:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl move-leader $(etcdctl member list | grep cp-3, | cut -d, -f1)
  - {at: 1s, run: 'fault slow-disk ${slow} 100ms'}
expect:
  - name: requests to cp-1 wait for commits of the database only if its own member is slow
    finally: traffic.all(n, traffic[n].p50 >= duration("${least}") && traffic[n].p50 <= duration("${most}"))
