ksim: 1
name: removed-member
title: etcd.members has what etcdctl member list has
cluster: {controlPlanes: 3, workers: 0}
duration: 2m
steps:
  - {name: crash, at: 10s, run: fault crash cp-3}
  - name: the dead member is removed
    at: 30s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
        ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl member remove $(etcdctl member list | grep cp-3 | cut -d, -f1)
  - {name: a learner is promised, at: 1m, on: cp-1, run: "etcdctl member add cp-3 --learner --peer-urls=https://cp-3:2380"}
expect:
  - {name: three, always: 'etcd.members.size() == 3 && etcd.quorum', between: [0s, 30s]}
  - {name: it is down, at: 20s, that: '!etcd.members["cp-3"].up && etcd.members["cp-3"].role == ""'}
  - {name: two, always: '!("cp-3" in etcd.members) && etcd.members.size() == 2', between: [31s, 1m]}
  - {name: the one that is to come is listed, finally: 'etcd.members.size() == 3 && !etcd.members["cp-3"].up && etcd.quorum'}
