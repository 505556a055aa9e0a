# An upgrade stops before it changes anything if it cannot back up etcd's data or determine the current and desired etcd versions.
# Source: performEtcdStaticPodUpgrade in cmd/kubeadm/app/phases/upgrade/staticpods.go, v1.34
ksim: 1
name: upgrade-checks-etcd-first
cluster: {kubernetes: v1.33, topology: single, workers: 0}
steps:
  - on: cp-1
    run: |
      sed -i s/v1.33/v1.34/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update; apt-mark unhold kubeadm; apt-get install -y kubeadm=1.34.0-1.1
  - name: the image tag is not a version
    on: cp-1
    run: |
      configure() { kubectl -n kube-system get cm kubeadm-config -o yaml | sed "$1" | kubectl replace -f -; }
      configure 's/^        dataDir.*/&\n        imageTag: latest/'
      kubeadm upgrade apply -y v1.34.0
      configure /imageTag/d
    output: 'failed to parse tag "latest" as a semantic version'
  - name: the manifest has another name
    on: cp-1
    run: cd /etc/kubernetes/manifests; mv etcd.yaml restored.yaml; sleep 90; kubeadm upgrade apply -y v1.34.0
    exit: 1
    output: 'failed to retrieve the current etcd version: failed to read manifest'
  - name: the data directory has moved
    on: cp-1
    run: |
      cd /etc/kubernetes/manifests; mv restored.yaml /root; sleep 30; mv /var/lib/etcd /var/lib/restored
      sed 's#path: /var/lib/etcd#path: /var/lib/restored#' /root/restored.yaml > etcd.yaml; sleep 200
      kubeadm upgrade apply -y v1.34.0
    exit: 1
    output: 'failed to back up etcd data, output: "cp: cannot stat ./var/lib/etcd.'
