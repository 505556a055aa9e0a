ksim: 1
name: kube-vip-rejoin
title: The control plane node that has the address of kube-vip is reset, and joins again
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: kube-vip}}
duration: 2m30s
steps:
  - at: 1s
    run: |
      it=$(ssh lb hostname); [ $it = cp-1 ] && other=cp-2 || other=cp-1
      ssh $it kubeadm reset --force
  - name: the reset has killed kube-vip, so the node would send its join to itself
    at: 35s
    run: ssh $it ip addr del 10.0.0.10/32 dev eth0
  - at: 40s
    run: |
      kubectl delete node $it
      key=$(ssh $other kubeadm init phase upload-certs --upload-certs | tail -n 1)
      ssh $it "$(ssh $other kubeadm token create --print-join-command) --control-plane --certificate-key $key"
    output: This node has joined the cluster
  - run: ssh $it ls /etc/kubernetes/manifests/kube-vip.yaml
    exit: 2
  - run: ssh $other cat /etc/kubernetes/manifests/kube-vip.yaml | ssh $it 'cat > /etc/kubernetes/manifests/kube-vip.yaml'
expect:
  - {name: all are back, finally: 'etcd.members.size() == 3 && nodes.size() == 4 && nodes.all(n, nodes[n].ready == "True")'}
  - {name: each can take the address, finally: 'machines.filter(m, "kube-vip" in machines[m].processes).size() == 3'}
  - {name: one has it, finally: 'machines.filter(m, "lb" in machines[m].addresses).size() == 1'}
