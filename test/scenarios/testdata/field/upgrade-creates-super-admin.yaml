# The upgrade to v1.29 moves admin.conf out of system:masters and writes super-admin.conf.
# Source: createSuperAdminKubeConfig in cmd/kubeadm/app/phases/upgrade/postupgrade.go, v1.29
ksim: 1
name: upgrade-creates-super-admin
cluster: {kubernetes: v1.28, controlPlanes: 3, workers: 0}
steps:
  - on: cp-1
    run: |
      sed -i s/v1.28/v1.29/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update; apt-mark unhold kubeadm; apt-get install -y kubeadm=1.29.0-1.1
  - on: cp-1
    run: |
      kubeadm upgrade apply -y v1.29.0 > /root/log
      for file in /etc/kubernetes/admin.conf /etc/kubernetes/super-admin.conf; do
        awk '/client-certificate-data/ {print $2}' $file | base64 -d | openssl x509 -noout -subject
        kubectl --kubeconfig $file get namespace default
      done
    output: '(?s)kubeadm:cluster-admins.*Active.*system:masters.*Active'
