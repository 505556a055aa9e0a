ksim: 1
name: kube-vip-local-forwarding
title: With lb_enable and the default forwarding, kube-vip gives up within 5 s when its own API server stops
duration: 45s
cluster: {controlPlanes: 1, workers: 1, loadBalancer: {kind: kube-vip, balance: true}}
steps:
  - {at: 1s, on: cp-1, run: sed -i s/masquerade/local/ /etc/kubernetes/manifests/kube-vip.yaml}
  - {at: 30s, on: cp-1, run: mv /etc/kubernetes/manifests/kube-apiserver.yaml /root}
expect:
  - {name: it has the address, at: 29s, that: '"lb" in machines["cp-1"].addresses'}
  - {name: it drops it before its renewDeadline, at: 37s, that: '!("lb" in machines["cp-1"].addresses)'}
