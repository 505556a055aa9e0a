ksim: 1
name: kube-vip-init
title: kubeadm init makes a cluster behind kube-vip, and says that a real one needs super-admin.conf
duration: 2m
cluster: {controlPlanes: 1, workers: 0, loadBalancer: {kind: kube-vip}}
steps:
  - on: cp-1
    run: |
      cp /etc/kubernetes/manifests/kube-vip.yaml /root
      kubeadm reset --force
      ip address del 10.0.0.10/32 dev eth0
      cp /root/kube-vip.yaml /etc/kubernetes/manifests
      kubeadm init --control-plane-endpoint lb:6443
    output: (?s)initialized successfully.*mount super-admin.conf instead
expect:
  - {name: the new cluster has its address, finally: '"lb" in machines["cp-1"].addresses && api.ready["cp-1"]'}
