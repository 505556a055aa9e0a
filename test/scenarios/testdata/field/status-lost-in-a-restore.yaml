# A kubelet posts a status while its watch is down, and a restore takes the status back. The kubelet's next list shows the
# pod as it has always known it. It posts again all the same, because it compares each status with the pod every 10 s
# (pkg/kubelet/status/status_manager.go needsReconcile).
ksim: 1
name: status-lost-in-a-restore
cluster: {topology: single, install: systemd, workers: 1}
duration: 5m
steps:
  - run: |
      kubectl run slow --image=nginx:1.28 --annotations=container.ksim.dev/slow=ready=30s \
        --overrides='{"spec": {"containers": [{"name": "slow", "image": "nginx:1.28", "readinessProbe": {"tcpSocket": {"port": 80}}}]}}'
  - at: 10s
    on: cp-1
    run: |
      etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key snapshot save snapshot.db
      systemctl stop kube-apiserver; sleep 60; systemctl start kube-apiserver
  - when: pods.ready().size() == 1
    on: cp-1
    run: |
      systemctl kill --signal=KILL kube-apiserver; systemctl stop kube-apiserver etcd; rm -rf /var/lib/etcd
      etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted --name cp-1 \
        --initial-advertise-peer-urls https://cp-1:2380 --initial-cluster cp-1=https://cp-1:2380
      systemctl start etcd kube-apiserver
expect:
  - {name: the pod is ready in the end, finally: 'etcd.revision > 1000000000 && pods.ready().size() == 1'}
