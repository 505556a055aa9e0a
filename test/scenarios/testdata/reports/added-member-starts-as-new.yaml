# A member was added, and started with a copy of the others' settings; it logged a cluster ID mismatch until --initial-cluster-
# state=existing was set.
# Source: https://github.com/etcd-io/etcd/issues/13462
ksim: 1
name: added-member-starts-as-new
cluster: {kubernetes: v1.17, install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 0}
steps:
  - name: etcd-3 is added as a member with a new peer URL, and starts with the state new
    at: 10s
    on: etcd-3
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379
      etcdctl member remove $(etcdctl member list | grep etcd-3 | cut -d, -f1); systemctl stop etcd; rm -rf /var/lib/etcd/*; sleep 10
      sed -i -E 's/(etcd-3|0.0.0.0):2380/\1:2390/' /etc/systemd/system/etcd.service; systemctl daemon-reload
      etcdctl member add etcd-3 --peer-urls=https://etcd-3:2390
      timeout 30 systemctl restart etcd; sleep 10; journalctl -u etcd -n 40
    output: 'request cluster ID mismatch|request sent was ignored.*cluster ID mismatch'
  - name: with the state existing it joins
    on: etcd-3
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      systemctl stop etcd; rm -rf /var/lib/etcd/*
      sed -i 's/state=new/state=existing/' /etc/systemd/system/etcd.service
      systemctl daemon-reload; systemctl start etcd; sleep 20; etcdctl endpoint health --cluster
    output: '(?s)is healthy.*is healthy.*is healthy'
