ksim: 1
name: pod-probes
title: Without a controller manager no pod is replaced, and without a scheduler none gets a node
duration: 4m
cluster: {topology: single, workers: 1}
traffic:
  - {name: repair, api: repair, every: 10s}
  - {name: schedule, api: schedule, every: 10s}
steps:
  - {at: 35s, run: ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/}
  - {at: 1m35s, run: ssh cp-1 mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/}
  - {at: 2m35s, run: ssh cp-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/}
expect:
  - {name: both go well at first, at: 32s, that: 'traffic["repair"].ok == 4 && traffic["schedule"].ok == 4'}
  - {name: nothing is replaced, at: 1m34s, that: '!traffic["repair"].up && traffic["schedule"].failed == 0'}
  - {name: pods are replaced again, at: 2m34s, that: 'traffic["repair"].up'}
  - {name: none gets a node, finally: '!traffic["schedule"].up && !traffic["repair"].up'}
  - {name: no pod of a probe is left over, finally: 'pods.filter(p, has(p.metadata.labels) && "probe" in p.metadata.labels).size() <= 3'}
