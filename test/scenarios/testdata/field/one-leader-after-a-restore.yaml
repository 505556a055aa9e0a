# A restored etcd uses revisions again. Standbys must not take new renewals of a lock for old ones.
ksim: 1
name: one-leader-after-a-restore
duration: 5m
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: a snapshot
    at: 10s
    run: |
      pki=/etc/kubernetes/pki/etcd
      ssh cp-1 etcdctl --cacert $pki/ca.crt --cert $pki/server.crt --key $pki/server.key snapshot save /root/s.db
      scp cp-1:/root/s.db s.db; scp s.db cp-2:/root/s.db; scp s.db cp-3:/root/s.db
  - name: the restore
    at: 2m30s
    run: |
      dir=/etc/kubernetes/manifests all=cp-1=https://cp-1:2380,cp-2=https://cp-2:2380,cp-3=https://cp-3:2380
      for m in cp-1 cp-2 cp-3; do ssh $m mv $dir/etcd.yaml $dir/kube-apiserver.yaml /root; done
      sleep 70
      for m in cp-1 cp-2 cp-3; do
        ssh $m "rm -rf /var/lib/etcd; etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd --name $m --initial-cluster $all --initial-advertise-peer-urls https://$m:2380"
        ssh $m mv /root/etcd.yaml /root/kube-apiserver.yaml $dir
      done
expect:
  - {name: never two, never: 'leaders("kube-controller-manager").size() > 1 || leaders("kube-scheduler").size() > 1'}
  - {name: one in the end, finally: 'leaders("kube-controller-manager").size() == 1'}
