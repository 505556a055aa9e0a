ksim: 1
name: replace-master
title: A control-plane machine whose disk is lost is replaced by a new one of that name
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: it comes back with its packages, and nothing of the cluster
    run: |
      fault crash cp-3; fault lose-disk cp-3; fault start cp-3
      sleep 60
      ssh cp-3 'find /etc/kubernetes -type f | wc -l; systemctl is-active kubelet'
    exit: 3
    output: "^0\nactivating$"
  - name: the cluster forgets the old one, and the new one joins
    after: 0s
    run: |
      kubectl delete node cp-3
      ssh cp-1
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl member remove $(etcdctl member list | grep cp-3 | cut -d, -f1)
      KEY=$(kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh cp-3 "$(kubeadm token create --print-join-command) --control-plane --certificate-key $KEY"
    output: This node has joined the cluster and a new control plane instance was created
expect:
  - name: its node and its API server are ready
    finally: nodes["cp-3"].ready == "True" && api.ready["cp-3"]
  - name: etcd has its third member again
    finally: etcd.members.size() == 3 && etcd.members["cp-3"].up
