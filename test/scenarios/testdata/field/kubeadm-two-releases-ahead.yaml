# kubeadm refuses to read the configuration of a cluster that is two minor releases older than itself.
# Source: NormalizeKubernetesVersion in cmd/kubeadm/app/util/config/common.go, v1.34
ksim: 1
name: kubeadm-two-releases-ahead
cluster: {kubernetes: v1.32, topology: single, workers: 1}
steps:
  - on: worker-1
    run: |
      sed -i s/v1.32/v1.34/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update; apt-mark unhold kubeadm; apt-get install -y kubeadm=1.34.0-1.1
  - name: upgrade node
    run: ssh worker-1 kubeadm upgrade node
    exit: 1
    output: 'unable to fetch the kubeadm-config ConfigMap: this version of kubeadm only supports .* >= 1.33.0'
  - name: join
    run: |
      ssh worker-1 kubeadm reset -f; kubectl delete node worker-1
      ssh worker-1 "$(ssh cp-1 kubeadm token create --print-join-command)"
    exit: 1
    output: 'preflight: unable to fetch the kubeadm-config ConfigMap: this version of kubeadm only supports .* >= 1.33.0'
