ksim: 1
name: two-members-on-one-machine
title: etcd.members has both members that run on one machine, and each counts
cluster: {topology: external, install: systemd, controlPlanes: 1, etcd: 2, workers: 0}
duration: 3m
steps:
  - name: a second member on etcd-1
    at: 10s
    on: etcd-1
    run: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt \
        ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl member add etcd-1b --peer-urls https://etcd-1:12380
      sed 's/:23/:123/g; s/--name=etcd-1/&b/; s/lib.etcd/&-1b/; s/state=new/state=existing/
        s/--initial-cluster=.*/--initial-cluster=etcd-1=https:\/\/etcd-1:2380,etcd-2=https:\/\/etcd-2:2380,etcd-1b=https:\/\/etcd-1:12380 \\/' \
        /etc/systemd/system/etcd.service > /etc/systemd/system/etcd-1b.service
      systemctl start etcd-1b
  - {name: the first alone stops, at: 30s, on: etcd-1, run: systemctl stop etcd}
  - {name: and starts, at: 1m, on: etcd-1, run: systemctl start etcd}
  - {name: both lose power, at: 2m, run: fault crash etcd-1}
expect:
  - {name: three members, always: 'etcd.members.size() == 3 && etcd.members["etcd-1b"].up', between: [11s, 2m]}
  - {name: one of them stops, always: '!etcd.members["etcd-1"].up && etcd.quorum', between: [40s, 1m]}
  - {name: it is back, always: 'etcd.members["etcd-1"].up && etcd.quorum', between: [1m10s, 2m]}
  - {name: both are gone, always: '!etcd.members["etcd-1"].up && !etcd.members["etcd-1b"].up && !etcd.quorum', between: [2m1s, 3m]}
