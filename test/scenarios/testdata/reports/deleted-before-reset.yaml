# Report 10 of docs/trials/reports.md: https://github.com/etcd-io/etcd/issues/12368
ksim: 1
name: deleted-before-reset
title: A control plane node is deleted before kubeadm reset, so its etcd member stays
cluster: {kubernetes: v1.19, controlPlanes: 3, workers: 0}
duration: 10m
steps:
  - name: cp-3 is removed
    at: 10s
    run: |
      kubectl drain cp-3 --ignore-daemonsets --delete-local-data
      kubectl delete node cp-3
      ssh cp-3 'kubeadm reset -f; rm -rf /var/lib/kubelet /var/lib/etcd /etc/kubernetes'
  - name: it cannot join again
    run: |
      KEY=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh cp-3 "$(ssh cp-1 kubeadm token create --print-join-command) --control-plane --certificate-key $KEY"
    exit: 1
    output: 'failed to dial endpoint https://\S+:2379 with maintenance client: context deadline exceeded'
expect:
  - {name: the old member is still listed, finally: 'etcd.members.size() == 3 && !etcd.members["cp-3"].up'}
