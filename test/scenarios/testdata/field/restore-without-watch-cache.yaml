# An API server without a watch cache also tells the network plugin about etcd's restored data.
ksim: 1
name: restore-without-watch-cache
cluster: {topology: single, install: systemd, workers: 1, flags: {kube-apiserver: {watch-cache: "false"}}}
duration: 3m
steps:
  - at: 1s
    run: |
      kubectl run web --image=nginx:1.28 --port 80 --expose
      kubectl run client --image=nginx:1.28
  - at: 20s
    on: cp-1
    run: |
      etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key snapshot save snapshot.db
      sleep 10; pkill -9 kube-apiserver; systemctl stop kube-apiserver etcd; rm -rf /var/lib/etcd
      etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted --name cp-1 \
        --initial-advertise-peer-urls https://cp-1:2380 --initial-cluster cp-1=https://cp-1:2380
      systemctl start etcd kube-apiserver
  - at: 2m
    run: |
      kubectl exec client -- curl -s -m 2 web
      echo '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}' | kubectl apply -f -
  - {at: 2m10s, run: kubectl exec client -- curl -s -m 2 web, exit: 28}
