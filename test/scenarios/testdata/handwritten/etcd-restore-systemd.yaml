ksim: 1
name: etcd-restore-systemd
title: etcd is restored as the notes of a course say, on units of v1.13
level: intermediate
duration: 4m
cluster: {kubernetes: v1.13, install: systemd, topology: single, workers: 1}
steps:
  - name: the backup
    at: 5s
    on: cp-1
    run: |
      export servercert=/etc/etcd/etcd-server.crt
      export cacert=/etc/etcd/ca.crt
      export serverkey=/etc/etcd/etcd-server.key
      ETCDCTL_API=3 etcdctl --endpoints=https://[127.0.0.1]:2379 --cacert=$cacert --cert=$servercert --key=$serverkey snapshot save /tmp/snapshot-pre-boot.db
      ETCDCTL_API=3 etcdctl snapshot status /tmp/snapshot-pre-boot.db
    output: Snapshot saved at /tmp/snapshot-pre-boot.db
  - {name: without its API the program speaks the old one, after: 1s, on: cp-1, run: etcdctl snapshot save x.db, exit: 3, output: No help topic for 'snapshot'}
  - {name: without certificates nobody answers, after: 1s, on: cp-1, run: ETCDCTL_API=3 etcdctl snapshot save snapshot.db, exit: any, output: "Error: "}
  - {name: something later, at: 30s, run: kubectl create configmap later}
  - {name: the API server stops, at: 1m, on: cp-1, run: service kube-apiserver stop}
  - name: the restore
    after: 1s
    on: cp-1
    run: |
      ETCDCTL_API=3 etcdctl --cacert=$cacert --key=$serverkey --cert=$servercert --name=cp-1 --data-dir /var/lib/etcd-new --initial-cluster=cp-1=https://cp-1:2380 --initial-advertise-peer-urls=https://cp-1:2380 --initial-cluster-token=new-etcd-1 snapshot restore /tmp/snapshot-pre-boot.db
      sed -i 's#--data-dir=/var/lib/etcd#--data-dir=/var/lib/etcd-new --initial-cluster-token=new-etcd-1#' /etc/systemd/system/etcd.service
      systemctl daemon-reload
      service etcd restart
      service kube-apiserver start
expect:
  - {name: it was there, at: 50s, that: 'configmaps.exists(c, c.metadata.name == "later")'}
  - {name: and is gone, finally: '!configmaps.exists(c, c.metadata.name == "later")'}
  - {name: the cluster works, finally: 'api.ready["cp-1"] && nodes.all(n, nodes[n].ready == "True") && leaders("kube-scheduler").size() == 1'}
