# kubeadm takes the address and the port at which it checks a component from the component's manifest.
# Source: cmd/kubeadm/app/util/apiclient/wait.go, getControlPlaneComponents
ksim: 1
name: join-checks-configured-ports
cluster: {kubernetes: v1.36, install: kubeadm, controlPlanes: 3, workers: 0}
steps:
  - run: |
      ssh cp-3 kubeadm reset -f
      kubectl delete node cp-3
      kubectl -n kube-system get cm kubeadm-config -o yaml |
        sed 's/scheduler: {}/scheduler: {extraArgs: [{name: secure-port, value: "11259"}, {name: bind-address, value: 0.0.0.0}]}/' |
        kubectl replace -f -
  - run: |
      key=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      join=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh cp-3 "$join --control-plane --certificate-key $key"
    output: 'kube-scheduler at https://0\.0\.0\.0:11259/livez(?s:.*)kube-scheduler is healthy'
