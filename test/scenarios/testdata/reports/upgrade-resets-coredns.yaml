# Report 19 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/1954
ksim: 1
name: upgrade-resets-coredns
title: An upgrade with kubeadm v1.16 sets CoreDNS back to two replicas
cluster: {kubernetes: v1.16.2, controlPlanes: 1, workers: 2, addons: true}
duration: 5m
steps:
  - at: 10s
    on: cp-1
    run: |
      kubectl -n kube-system scale --replicas=15 deployment.apps/coredns
      apt-get install -y kubeadm=1.16.3-00
      kubeadm upgrade apply -y v1.16.3
    output: SUCCESS
expect:
  - {name: there are two again, finally: 'deployments.exists(d, d.metadata.name == "coredns" && d.spec.replicas == 2)'}
