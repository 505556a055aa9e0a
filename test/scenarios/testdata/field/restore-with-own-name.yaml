# A restore that names the member and its peer URL as they were keeps the cluster's ID. etcd.forgotten counts the lost writes all the same.
ksim: 1
name: restore-with-own-name
cluster: {workers: 1}
steps:
  - at: 10s
    on: cp-1
    run: |
      cd /etc/kubernetes/pki/etcd
      etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /root/s.db
      kubectl create configmap later
      mv /etc/kubernetes/manifests/*.yaml /root/; sleep 40
      rm -rf /var/lib/etcd
      etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd --name cp-1 \
        --initial-cluster cp-1=https://cp-1:2380 --initial-advertise-peer-urls https://cp-1:2380
      mv /root/*.yaml /etc/kubernetes/manifests/
expect:
  - {name: the later write is gone, finally: '!configmaps.exists(c, c.metadata.name == "later")'}
  - {name: and it counts as forgotten, finally: etcd.forgotten > 0}
