# kubeadm upgrade writes the etcd manifest of init on every node. A node that had joined, and then loses its etcd data,
# silently starts an empty cluster of its own. A real etcd v3.4.16 did the same.
ksim: 1
name: upgraded-master-loses-etcd
cluster: {kubernetes: v1.30, controlPlanes: 3, workers: 1}
steps:
  - at: 1s
    on: cp-2
    run: kubeadm upgrade node > /dev/null; grep initial-cluster /etc/kubernetes/manifests/etcd.yaml
    output: '^ *- --initial-cluster=cp-2=[^,\n]*$'
  - on: cp-2
    run: |
      mkdir off; mv /etc/kubernetes/manifests/{etcd,kube-apiserver}.yaml off/
      sleep 40
      rm -rf /var/lib/etcd/member
      mv off/* /etc/kubernetes/manifests/
      sleep 40
  # The empty cluster also lacks the ClusterRoleBinding that admin.conf needs.
  - {run: kubectl --server https://cp-2:6443 get configmap -n kube-system kubeadm-config, exit: 1, output: Forbidden}
  - on: cp-1
    run: kubectl --kubeconfig /etc/kubernetes/super-admin.conf --server https://cp-2:6443 get configmap -n kube-system kubeadm-config
    exit: 1
    output: NotFound
  - {run: kubectl --server https://cp-1:6443 get configmap -n kube-system kubeadm-config}
expect:
  - {name: the emptied node is healthy, finally: 'api.ready["cp-2"]', steady: true}
