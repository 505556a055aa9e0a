# Measured with a real kubelet v1.36.0: 45 to 46 s, against 12 to 13 s where the kubelet asks another API server.
ksim: 1
name: own-etcd-replaced
title: A kubelet waits 34 s for its own API server to delete the mirror pod of the only etcd member that this server uses
duration: 1m
cluster: {topology: stacked, workers: 1}
steps:
  - at: 1s
    on: cp-2
    run: sed -i 's/--snapshot-count=10000/--snapshot-count=20000/' /etc/kubernetes/manifests/etcd.yaml
expect:
  - name: the new member starts
    eventually: etcd.members["cp-2"].up
    again: true
    between: [45s, 51s]   # the kubelet tries again after 10 to 15 s, and then waits 34 s
