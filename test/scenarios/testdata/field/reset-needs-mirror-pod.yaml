# Since v1.22, kubeadm reset leaves the etcd member in the cluster if the node's API server has no mirror pod. Since v1.34.2,
# it does not look for that pod if the manifest is gone too.
# also: release=v1.36 members=2
# also: release=v1.21 members=2
ksim: 1
name: reset-needs-mirror-pod
params: {release: v1.33, members: 3}
cluster: {kubernetes: "${release}", install: kubeadm, controlPlanes: 3, workers: 0}
steps:
  - {on: cp-3, run: systemctl stop kubelet; rm /etc/kubernetes/manifests/kube-apiserver.yaml}
  - run: kubectl -n kube-system delete pod kube-apiserver-cp-3 --force
  - {on: cp-3, run: kubeadm reset -f}
  - on: cp-1
    run: cd /etc/kubernetes/pki/etcd; etcdctl --cacert ca.crt --cert server.crt --key server.key member list | wc -l
    output: "^${members}"
