ksim: 1
name: restored-over-empty
title: Observers see what a restore brings back, though an empty cluster with the same IDs has run before it
duration: 4m
cluster: {install: systemd, topology: external, controlPlanes: 1, etcd: 1, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: ledger}
steps:
  - name: a snapshot is saved, and the data is lost
    at: 1m
    on: etcd-1
    run: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl snapshot save snapshot.db
      systemctl stop etcd
      rm -rf /var/lib/etcd
      systemctl start etcd
  - name: it is restored
    at: 2m
    on: etcd-1
    run: |
      systemctl stop etcd
      rm -rf /var/lib/etcd
      etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd --name etcd-1 \
        --initial-cluster etcd-1=https://etcd-1:2380 --initial-advertise-peer-urls https://etcd-1:2380
      systemctl start etcd
expect:
  - {name: the empty cluster has nothing, at: 1m50s, that: services.size() < 2 && configmaps.size() < 2}
  - {name: then all is there, finally: 'services.exists(s, s.metadata.name == "shop") && configmaps.exists(c, c.metadata.name == "ledger")'}
