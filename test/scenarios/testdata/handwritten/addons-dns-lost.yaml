ksim: 1
name: addons-dns-lost
title: Both replicas of CoreDNS are on the node that dies, and for six minutes no name resolves
claims: [C01, C02]
duration: 9m
cluster: {controlPlanes: 1, workers: 3}
traffic:
  - {name: dns, service: "kube-system/kube-dns:dns-tcp", from: worker-2, every: 500ms, timeout: 2s}
steps:
  - name: there is one node for them
    run: |
      kubectl cordon cp-1 worker-2 worker-3 > /dev/null
      ssh cp-1 kubeadm init phase addon all
  - {name: a while later all nodes take pods, after: 30s, run: kubectl uncordon cp-1 worker-2 worker-3}
  - {name: the node dies, at: 1m, run: fault crash worker-1}
expect:
  - name: they were together
    at: 59s
    that: pods.on("worker-1").filter(p, p.metadata.labels["k8s-app"] == "kube-dns").size() == 2
  - {name: until then there is DNS, always: 'traffic["dns"].up', between: [10s, 1m]}
  - {name: then there is none, always: '!traffic["dns"].up', between: [1m5s, 6m]}
  - {name: it is back with the pods that replace the evicted, at: 7m30s, that: 'traffic["dns"].up'}
