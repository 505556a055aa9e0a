# kube-vip v1.2.3 restores and announces its address only on the ticks of vip_arpRate, which start with the process.
ksim: 1
name: kube-vip-announces
cluster: {controlPlanes: 3, workers: 0, loadBalancer: {kind: kube-vip}}
steps:
  - name: a deleted address returns
    at: 1m
    run: it=$(ssh lb hostname); ssh $it 'ip addr del 10.0.0.10/32 dev eth0; sleep 3.1; ip -br address'
    output: '10\.0\.0\.10/'
  - name: the others tick rarely
    run: |
      for m in cp-1 cp-2 cp-3; do
        [ $m = $it ] || ssh $m "sed -i 's/^\( *\)- name: address/\1- {name: vip_arpRate, value: \"600000\"}\n&/' \
          /etc/kubernetes/manifests/kube-vip.yaml"
      done
      sleep 30; kubectl get nodes
  - name: a new leader does not announce the address at once
    run: |
      ssh $it mv /etc/kubernetes/manifests/kube-vip.yaml /root; sleep 10
      for m in cp-1 cp-2 cp-3; do ssh $m ip -br address; done
      kubectl get nodes --request-timeout 2s
    exit: 1
    output: '10\.0\.0\.10/'
  - {name: clients find it when their neighbor entries expire, run: sleep 60; kubectl get nodes}
