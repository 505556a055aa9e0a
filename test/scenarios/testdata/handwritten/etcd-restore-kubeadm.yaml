ksim: 1
name: etcd-restore-kubeadm
title: etcd is restored by its manifest, as in an exam; whoever forgets the volume begins with nothing
level: intermediate
duration: 8m
cluster: {topology: single, workers: 1}
steps:
  - name: the backup
    at: 5s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /opt/snap.db
      cp /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml
  - {name: something later, at: 20s, run: kubectl create configmap later}
  - name: a new directory, and the manifest's volume points there
    at: 1m
    on: cp-1
    run: |
      etcdutl snapshot restore /opt/snap.db --data-dir /var/lib/etcd-from-backup
      sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-from-backup#' /etc/kubernetes/manifests/etcd.yaml
  - name: only the flag is changed, and nothing is mounted there
    at: 5m
    on: cp-1
    run: sed 's#--data-dir=/var/lib/etcd$#--data-dir=/var/lib/elsewhere#' /root/etcd.yaml > /etc/kubernetes/manifests/etcd.yaml
expect:
  - {name: it was there, at: 50s, that: 'configmaps.exists(c, c.metadata.name == "later")'}
  - {name: the state is the snapshot's, at: 4m, that: '!configmaps.exists(c, c.metadata.name == "later") && api.ready["cp-1"] && nodes["worker-1"].ready == "True"'}
  - {name: an empty etcd, finally: 'etcd.quorum && !nodes.exists(n, n == "worker-1")'}
