ksim: 1
name: load-of-a-large-cluster
title: etcd writes 1.9 + N/10 times a second for N nodes, and whatever else the load names
duration: 30s
cluster:
  topology: stacked
  workers: 1
  load: {nodes: 300, writes: 10}
  network: {latency: {p50: 1ms, p99: 4ms}}
  disk: {fsync: 1ms, p99: 8ms}
traffic:
  - {name: reads, api: read, every: 100ms}
steps:
  - at: 5s
    on: cp-1
    run: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      revision() { etcdctl get x -w fields | grep Revision | cut -d: -f2; }
      before=$(revision); sleep 20; echo "a second: $(( ($(revision) - before + 10) / 20 ))"
    output: '^a second: 4[23]$'
expect:
  - name: the tails reach the requests
    finally: traffic["reads"].p99 > traffic["reads"].p50 + duration("5ms") && traffic["reads"].failed == 0
