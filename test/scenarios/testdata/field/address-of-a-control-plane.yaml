# The only control plane node gets another address. etcd cannot bind the old one, and the certificates, kubeconfig files and
# manifests must be made again. kubeadm join takes the address from cluster-info, so that must change too.
# Source: https://github.com/kubernetes/kubeadm/issues/338
ksim: 1
name: address-of-a-control-plane
cluster: {kubernetes: v1.34, topology: single, workers: 1}
steps:
  - at: 5s
    run: |
      for m in worker-1 cp-1; do ssh $m kubeadm reset -f; done
      ssh cp-1 'kubeadm init && cp /etc/kubernetes/admin.conf ~/.kube/config && kubectl create configmap kept'
      ssh worker-1 "$(ssh cp-1 kubeadm token create --print-join-command)"
  - {on: cp-1, run: "sed -i 's#10.0.0.11/24#10.0.0.60/24#' /etc/netplan/*.yaml; sync"}
  - {run: fault reboot cp-1}
  - after: 3m
    on: cp-1
    run: crictl logs $(crictl ps -a -q --name etcd | head -1)
    output: cannot assign requested address
  - on: cp-1
    run: |
      cd /etc/kubernetes
      find . -type f | xargs sed -i s/10.0.0.11/10.0.0.60/g
      rm pki/apiserver.{crt,key} pki/etcd/{server,peer}.{crt,key}
      for cert in apiserver etcd-server etcd-peer; do kubeadm init phase certs $cert; done
      systemctl restart kubelet
      crictl stop $(crictl ps -q --name 'kube-controller-manager|kube-scheduler') # they read their kubeconfig files only at startup
      cp admin.conf ~/.kube/config
      sleep 120
      kubectl get configmap kept
  - name: a node that joins is sent to the old address
    on: cp-1
    run: ssh worker-1 "kubeadm reset -f && $(kubeadm token create --print-join-command)"
    exit: 1
    output: 10.0.0.11:6443
  - on: cp-1
    run: |
      kubectl -n kube-public get configmap cluster-info -o yaml | sed s/10.0.0.11/10.0.0.60/ | kubectl replace -f -
      kubeadm init phase addon kube-proxy
      ssh worker-1 "$(kubeadm token create --print-join-command)"
      sleep 60
      kubectl get nodes -o wide
    output: '(?s)cp-1 +Ready .* 10.0.0.60 .*worker-1 +Ready'
  - name: the other recipe runs kubeadm init again, with the old CAs and etcd's data
    on: cp-1
    run: |
      systemctl stop kubelet; crictl stop $(crictl ps -q)
      ip address add 10.0.0.61/24 dev eth0; ip address del 10.0.0.60/24 dev eth0
      mv /etc/kubernetes /etc/kubernetes-backup; mv /var/lib/kubelet /var/lib/kubelet-backup
      mkdir /etc/kubernetes; cp -r /etc/kubernetes-backup/pki /etc/kubernetes
      rm /etc/kubernetes/pki/{apiserver.*,etcd/peer.*}
      kubeadm init --ignore-preflight-errors=DirAvailable--var-lib-etcd &&
        cp /etc/kubernetes/admin.conf ~/.kube/config && kubectl get configmap kept && kubectl -n kube-public get cm cluster-info -o yaml
    output: 'server: https://10.0.0.61:6443'
