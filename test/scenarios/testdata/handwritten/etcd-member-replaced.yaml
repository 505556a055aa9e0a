ksim: 1
name: etcd-member-replaced
title: A member of etcd has lost its data; three wrong ways and the right one
level: advanced
duration: 6m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1, install: systemd}
traffic:
  - {name: writes, api: write, every: 500ms}
steps:
  - name: started anew as it was first
    at: 30s
    on: etcd-2
    run: |
      systemctl stop etcd
      rm -rf /var/lib/etcd
      systemctl start etcd
      sleep 3
      journalctl -u etcd
    exit: any
    output: has already been bootstrapped
  - name: started as if it belonged there, with nothing of what it had promised
    at: 1m
    on: etcd-2
    run: |
      systemctl stop etcd
      rm -rf /var/lib/etcd
      sed -i 's/initial-cluster-state=new/initial-cluster-state=existing/' /etc/systemd/system/etcd.service
      systemctl daemon-reload
      systemctl start etcd
      sleep 3
      journalctl -u etcd
    exit: any
    output: 'tocommit\(\d+\) is out of range \[lastIndex\(0\)\]'
  - name: added while the old one counts
    at: 2m
    on: etcd-1
    run: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-3:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
      export ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl member add etcd-2 --peer-urls=https://etcd-2:2380
    exit: 1
    output: "Error: etcdserver: unhealthy cluster"
  - name: removed, and added
    at: 2m10s
    on: etcd-1
    run: |
      etcdctl member remove $(etcdctl member list | grep etcd-2 | cut -d, -f1)
      etcdctl member add etcd-2 --peer-urls=https://etcd-2:2380
    output: 'removed from cluster(.|\n)*ETCD_INITIAL_CLUSTER_STATE="existing"'
  - name: started with nothing, under its new ID
    at: 2m30s
    on: etcd-2
    run: |
      systemctl stop etcd
      rm -rf /var/lib/etcd
      systemctl start etcd
  - {name: all are healthy, at: 3m, on: etcd-1, run: etcdctl endpoint health --cluster, output: "(is healthy(.|\n)*){3}"}
  - name: removed, and started with its old data
    at: 4m
    on: etcd-1
    run: |
      etcdctl member remove $(etcdctl member list | grep etcd-3 | cut -d, -f1)
      ssh etcd-3 'sleep 10; systemctl start etcd; sleep 5; systemctl is-active etcd'
    exit: any
expect:
  - {name: two of three are enough, finally: etcd.quorum}
  - {name: users notice nothing but a change of leader, finally: 'traffic["writes"].longestOutage < duration("3s")'}
  - {name: the new member has everything, at: 3m30s, that: 'etcd.members["etcd-2"].applied >= etcd.members["etcd-1"].applied - 5'}
  - {name: who was removed does not come back, finally: '!("etcd-3" in etcd.members)'}
