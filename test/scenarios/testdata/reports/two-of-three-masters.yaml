# Report 7 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/2188
ksim: 1
name: two-of-three-masters
title: Two of three stacked control plane nodes are down, and the third API server keeps ending
cluster: {kubernetes: v1.18, controlPlanes: 3, workers: 1}
duration: 8m
steps:
  - {at: 10s, run: fault crash cp-1 cp-2}
  - name: the API server has ended for lack of etcd
    at: 7m
    on: cp-3
    run: for c in $(crictl ps -a -q --name kube-apiserver); do crictl logs $c 2>&1; done
    output: context deadline exceeded
expect:
  - {name: it is not ready, always: '!api.ready["cp-3"]', between: [1m, 8m]}
