ksim: 1
name: etcd-force-new-cluster
title: One member of etcd is left of three, and is made a cluster of its own
level: advanced
duration: 6m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1, install: systemd}
steps:
  - {name: two members are lost for good, at: 30s, run: fault crash etcd-2 etcd-3 && fault lose-disk etcd-2 etcd-3}
  - name: reads of the survivor's own data go on, and a snapshot of it
    at: 1m
    on: etcd-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
      export ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl get /registry/namespaces/default --keys-only --consistency=s && etcdctl snapshot save /root/last.db
      etcdctl member list
    exit: 1
    output: "/registry/namespaces/default(.|\n)*Snapshot saved(.|\n)*context deadline exceeded"
  - name: alone
    at: 2m
    on: etcd-1
    run: |
      cp /etc/systemd/system/etcd.service /root/
      sed -i 's#--name=#--force-new-cluster --name=#' /etc/systemd/system/etcd.service
      systemctl daemon-reload && systemctl restart etcd
      etcdctl member list -w table
    output: "etcd-1"
  - name: without the flag from now on
    at: 2m30s
    on: etcd-1
    run: |
      cp /root/etcd.service /etc/systemd/system/
      systemctl daemon-reload && systemctl restart etcd && etcdctl endpoint status -w table
expect:
  - {name: nothing can be written by one of three, always: '!etcd.quorum', between: [35s, 2m]}
  - {name: one of one is enough, always: etcd.quorum, between: [2m40s, 6m]}
  - {name: everything is there, finally: 'api.ready["cp-1"] && nodes["worker-1"].ready == "True"'}
