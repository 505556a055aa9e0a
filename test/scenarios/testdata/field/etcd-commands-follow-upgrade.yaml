# The etcd programs that ksim supplies match the machine's etcd, so that they can open its data after an upgrade.
ksim: 1
name: etcd-commands-follow-upgrade
cluster: {kubernetes: v1.33, topology: single, workers: 0}
steps:
  - on: cp-1
    run: |
      sed -i s/v1.33/v1.34/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update
      apt-get install -y --allow-change-held-packages 'kubeadm=1.34.*'
  - name: a newer kubeadm changes nothing, even without a manifest
    on: cp-1
    run: mv /etc/kubernetes/manifests/etcd.yaml .; etcd --version; mv etcd.yaml /etc/kubernetes/manifests; sleep 60
    output: 'etcd Version: 3\.5'
  - {on: cp-1, run: "kubeadm upgrade apply -y v1.34.0; etcdutl version", output: 'etcdutl version: 3\.6'}
  - {on: cp-1, run: "mv /etc/kubernetes/manifests/etcd.yaml .; etcd --version", output: 'etcd Version: 3\.6'}
  - name: nor does a member that is too old to start
    on: cp-1
    run: sed 's/etcd:3.6.*/etcd:3.4.13-0/' etcd.yaml > /etc/kubernetes/manifests/etcd.yaml; sleep 60; etcdutl version
    output: 'etcdutl version: 3\.6'
