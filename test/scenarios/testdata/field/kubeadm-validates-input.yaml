# Input that the real kubeadm rejects before it changes anything.
# Source: cmd/kubeadm/app/apis/kubeadm/validation/validation.go, v1.36
ksim: 1
name: kubeadm-validates-input
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: ssh cp-1 kubeadm init --pod-network-cidr 10.244.0.0/25, exit: 1, output: smaller than the size of node subnet}
  - {run: ssh cp-1 kubeadm init --service-cidr 10.0.0.0/8, exit: 1, output: too large}
  - {run: ssh cp-1 kubeadm init --service-cidr 10.96.0.0/30, exit: 1, output: too small}
  - {run: ssh cp-1 kubeadm init --certificate-key abcd, exit: 1, output: invalid certificate key size}
  - {run: "ssh cp-1 kubeadm init --ignore-preflight-errors all,Swap", exit: 1, output: individual checks}
  - {run: ssh cp-1 kubeadm init --config c.yaml --token abcdef.0123456789abcdef, exit: 1, output: can not mix}
  - {run: ssh cp-1 kubeadm token create --groups foo, exit: 1, output: is invalid}
  - {run: ssh cp-1 kubeadm config images list --kubernetes-version stable-1.35, output: 'kube-apiserver:v1\.35\.'}
  - run: ssh worker-1 kubeadm join https://cp-1:6443 --token abcdef.0123456789abcdef --discovery-token-unsafe-skip-ca-verification
    exit: 1
    output: too many colons
  - run: |
      ssh cp-1 'cd /etc/kubernetes/pki/etcd; etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save /root'
    exit: any
    output: could not rename
  - name: a network plugin may divide a small pod subnet itself
    run: |
      ssh cp-1 'echo "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, networking: {podSubnet: 10.244.0.0/25},
        controllerManager: {extraArgs: [{name: allocate-node-cidrs, value: \"false\"}]}}" > c.yaml; kubeadm config validate --config c.yaml'
