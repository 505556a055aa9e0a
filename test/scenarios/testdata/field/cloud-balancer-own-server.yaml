# Google's internal load balancer gives a control plane node its own API server, even if that is down. Others are sent
# to the healthy ones.
ksim: 1
name: cloud-balancer-own-server
duration: 30s
cluster: {install: systemd, controlPlanes: 3, workers: 1, loadBalancer: {kind: gcp}}
traffic:
  - {name: own, api: read, every: 200ms, from: cp-1}
  - {name: others, api: read, every: 200ms}
steps:
  - {at: 1s, run: ssh cp-1 systemctl stop --no-block kube-apiserver}
expect:
  - {name: cp-1 gets no answer, always: '!traffic["own"].up', between: [3s, 30s]}
  - {name: others do, always: 'traffic["others"].up', between: [13s, 30s]}
