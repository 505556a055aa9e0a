# The add-ons are installed, and a control plane node joins again, although the node's own connections to the cloud's load
# balancer come back to it. At Google they always do, so the node needs another address for the name until it has joined.
# also: kind=azure
ksim: 1
name: cloud-balancer-join
params: {kind: gcp}
duration: 2m
cluster: {controlPlanes: 3, workers: 1, addons: true, loadBalancer: {kind: "${kind}"}}
steps:
  - run: |
      ssh cp-3 'echo 10.0.0.11 lb >> /etc/hosts; kubeadm reset --force'
      sleep 15
      kubectl delete node cp-3
      ssh cp-1 'echo 127.0.0.1 lb >> /etc/hosts'
      key=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh cp-3 "$(ssh cp-1 kubeadm token create --print-join-command) --control-plane --certificate-key $key"
expect:
  - {name: cp-3 is back, finally: 'nodes["cp-3"].ready == "True" && etcd.members.size() == 3'}
