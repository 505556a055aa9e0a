# A kubeadm that is older than the cluster only warns, and installs the newest etcd that it knows.
# Source: cmd/kubeadm/app/preflight/checks.go, KubernetesVersionCheck; constants/constants.go, EtcdSupportedVersion
ksim: 1
name: older-kubeadm-joins
cluster: {kubernetes: v1.33, install: kubeadm, controlPlanes: 3, workers: 0}
steps:
  - on: cp-1
    run: |
      sed -i s/v1.33/v1.34/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update
      apt-get install -y --allow-change-held-packages 'kubeadm=1.34.*'
      kubeadm upgrade apply -y v1.34.0
  - run: |
      ssh cp-3 kubeadm reset -f
      sleep 30
      kubectl delete node cp-3
      key=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      join=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh cp-3 "$join --control-plane --certificate-key $key" 2>&1
    output: 'WARNING KubernetesVersion.*Kubernetes version: 1\.34\.0\. Kubeadm version: 1\.33\.x'
  - {on: cp-3, run: cat /etc/kubernetes/manifests/etcd.yaml, output: 'experimental-initial-corrupt-check(?s:.*)etcd:3\.5\.21-0'}
  - {on: cp-3, run: kubeadm config images list --kubernetes-version v1.34.0, output: 'etcd:3\.5\.21-0'}
