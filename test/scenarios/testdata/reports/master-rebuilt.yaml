# Report 9 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/2138
ksim: 1
name: master-rebuilt
title: A destroyed control plane node can join again only when its etcd member has been removed
cluster: {kubernetes: v1.18, controlPlanes: 3, workers: 0}
duration: 10m
steps:
  - name: cp-2 is destroyed and made again
    at: 10s
    run: |
      fault crash cp-2; fault lose-disk cp-2; fault start cp-2
      kubectl delete node cp-2
      sleep 60
      KEY=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      JOIN="$(ssh cp-1 kubeadm token create --print-join-command) --control-plane --certificate-key $KEY"
  - {name: the join fails, run: 'ssh cp-2 "$JOIN"', exit: 1, output: 'check-etcd: etcd cluster is not healthy'}
  - name: the member is removed, and the join works
    run: |
      ssh cp-1 '
        export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
        export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
        etcdctl member remove $(etcdctl member list | grep cp-2 | cut -d, -f1)'
      ssh cp-2 kubeadm reset -f
      ssh cp-2 "$JOIN"
expect:
  - {name: there are three again, finally: 'etcd.members.size() == 3 && etcd.members["cp-2"].up && api.ready["cp-2"]'}
