ksim: 1
name: etcd-check-perf
title: Are etcd's disks quick enough? One slow one of three does not matter, two do
level: advanced
duration: 5m
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: the leader is asked, whose own disk counts as one
    at: 2s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      me=$(etcdctl endpoint status -w json | grep -o '"member_id":[0-9]*' | cut -d: -f2)
      ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://cp-3:2379 etcdctl move-leader $(printf %x $me) || true
  - {name: one disk is slow, at: 5s, run: fault slow-disk cp-3 600ms}
  - name: two others are a majority
    at: 6s
    on: cp-1
    run: etcdctl check perf
    output: 'PASS: Throughput is 15\d writes/s\nPASS: Slowest request took 0.\d+s\nPASS: Stddev is 0.0\d+s\nPASS'
  - {name: two disks are slow, at: 80s, run: fault slow-disk cp-2 600ms}
  - name: every write waits for one of them
    at: 85s
    on: cp-1
    run: etcdctl check perf --auto-compact --auto-defrag
    exit: 1
    output: 'FAIL: Throughput too low: \d+ writes/s\nSlowest request took too long: \d.\d+s\n(.*\n)*FAIL'
  - name: a job that must run once, on two machines
    at: 4m
    on: cp-1
    run: |
      fault heal
      timeout 6 etcdctl lock nightly &
      sleep 1
      etcdctl lock nightly echo my turn
      wait
    output: "nightly/[0-9a-f]+\n\n(.*\n)*my turn"
expect:
  - {name: the cluster is well again, finally: 'etcd.quorum && nodes["worker-1"].ready == "True"'}
