# Since v1.33, kubeadm join --control-plane fails if one of the new node's components does not start.
# also: release=v1.33
# also: release=v1.32 result=joined
ksim: 1
name: join-waits-for-components
params: {release: v1.36, result: 'kube-scheduler is not healthy(?s:.*)error execution phase wait-control-plane'}
cluster: {kubernetes: "${release}", install: kubeadm, controlPlanes: 3, workers: 0}
steps:
  - run: |
      ssh cp-3 kubeadm reset -f
      kubectl delete node cp-3
      kubectl -n kube-system get cm kubeadm-config -o yaml |
        sed 's/^    scheduler: {}/    scheduler: {extraArgs: [{name: no-such-flag, value: x}]}/' | kubectl replace -f -
  - run: |
      key=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      join=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh cp-3 "$join --control-plane --certificate-key $key" 2>&1 || true
    output: "${result}"
