# Report 17 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/3050
ksim: 1
name: upgrade-of-a-drained-node
title: kubeadm v1.30.0 refuses to upgrade the only node when it is drained
cluster: {kubernetes: v1.29.1, controlPlanes: 1, workers: 0, addons: true}
duration: 3m
steps:
  - at: 10s
    on: cp-1
    run: |
      kubectl drain cp-1 --ignore-daemonsets
      sed -i s/v1.29/v1.30/ /etc/apt/sources.list.d/kubernetes.list; apt-get update
      apt-get install -y kubeadm=1.30.0-1.1
      kubeadm upgrade apply -y v1.30.0
    exit: 2
    output: '\[ERROR CreateJob\]: Job "upgrade-health-check-\w+" in the namespace "kube-system" did not complete in 15s'
expect:
  - {name: nothing is upgraded, finally: 'machines["cp-1"].releases["kube-apiserver"] == "v1.29.1"'}
