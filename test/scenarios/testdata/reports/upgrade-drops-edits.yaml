# Report 18 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/2157
ksim: 1
name: upgrade-drops-edits
title: An upgrade drops the flags that were added to a manifest by hand
cluster: {kubernetes: v1.16.7, controlPlanes: 1, workers: 1}
duration: 6m
steps:
  - at: 10s
    on: cp-1
    run: |
      sed -i 's/^\( *\)- kube-apiserver$/&\n\1- --event-ttl=2h/' /etc/kubernetes/manifests/kube-apiserver.yaml
      sleep 60
      ps aux | grep kube-apiserver
    output: --event-ttl=2h
  - on: cp-1
    run: |
      apt-get install -y kubeadm=1.17.5-00
      kubeadm upgrade apply -y v1.17.5
      echo "edits: $(grep -c event-ttl /etc/kubernetes/manifests/kube-apiserver.yaml)"
    output: '(?s)SUCCESS.*edits: 0'
expect:
  - {name: it is upgraded, finally: 'machines["cp-1"].releases["kube-apiserver"] == "v1.17.5"'}
