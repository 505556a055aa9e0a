# Report 6 of docs/trials/reports.md: https://github.com/kubernetes/website/issues/31553
ksim: 1
name: one-of-two-masters
title: One of two stacked control plane nodes is shut down
cluster: {kubernetes: v1.22, controlPlanes: 2, workers: 1}
duration: 3m
steps:
  - at: 5s
    run: |
      refusals() {
        ssh cp-2 'for c in $(crictl ps -a -q --name kube-apiserver); do crictl logs $c 2>&1; done' |
          grep -c '127.0.0.1:2379: connect: connection refused'
      }
      before=$(refusals); true
  - {at: 10s, run: ssh cp-1 poweroff, exit: any}
  - {name: kubectl fails, at: 1m, run: kubectl get nodes, exit: 1}
  - {name: the other API server is refused by its etcd, at: 2m, run: 'test $(refusals) -gt $before'}
expect:
  - {name: there is no quorum, always: '!etcd.quorum', between: [1m, 3m]}
