# Without the cluster's configuration, kubeadm reset empties the directory that etcd's manifest names. Without the manifest,
# it empties /var/lib/etcd since v1.26.
# also: release=v1.25 left=member
ksim: 1
name: reset-finds-etcd-data
params: {release: v1.36, left: ""}
cluster: {kubernetes: "${release}", install: kubeadm, controlPlanes: 3, workers: 0}
steps:
  - on: cp-2
    run: |
      mkdir -p /srv/etcd/member
      sed -i 's|path: /var/lib/etcd|path: /srv/etcd|' /etc/kubernetes/manifests/etcd.yaml
      rm /etc/kubernetes/admin.conf
      kubeadm reset -f
      echo "left: $(ls /srv/etcd), $(ls /var/lib/etcd)"
    output: 'left: , member'
  - on: cp-3
    run: |
      rm /etc/kubernetes/admin.conf /etc/kubernetes/manifests/etcd.yaml
      kubeadm reset -f
      echo "left: $(ls /var/lib/etcd)."
    output: 'left: ${left}\.'
