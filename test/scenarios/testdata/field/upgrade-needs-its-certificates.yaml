# An upgrade fails and rolls back if it cannot renew admin.conf, or if the files of an external CA are incomplete.
# Source: StaticPodControlPlane in cmd/kubeadm/app/phases/upgrade/staticpods.go, v1.34
ksim: 1
name: upgrade-needs-its-certificates
cluster: {kubernetes: v1.33, topology: single, workers: 0}
steps:
  - on: cp-1
    run: |
      sed -i s/v1.33/v1.34/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update; apt-mark unhold kubeadm; apt-get install -y kubeadm=1.34.0-1.1
  - name: no admin.conf
    on: cp-1
    run: mv /etc/kubernetes/admin.conf /root; kubeadm upgrade apply -y v1.34.0 --kubeconfig /root/admin.conf
    exit: 1
    output: 'earlier state. Errors faced: failed to upgrade the admin.conf certificates: failed to load kubeConfig file'
  - name: an external CA and a missing key
    on: cp-1
    run: |
      cd /etc/kubernetes; mv /root/admin.conf .; sleep 120
      mv pki/ca.key pki/apiserver-kubelet-client.key /root; kubeadm upgrade apply -y v1.34.0
    exit: 1
    output: 'Errors faced: failed to renew certificates .* failure loading key for apiserver-kubelet-client'
  - name: an external CA
    on: cp-1
    run: mv /root/apiserver-kubelet-client.key /etc/kubernetes/pki; kubeadm upgrade apply -y v1.34.0
    output: "(?s)External CA detected, admin.conf certificate can't be renewed.*SUCCESS"
