ksim: 1
cause: certificates-expired
title: The control plane's certificates have expired, a year after kubeadm issued them
topics: [certificates, control-plane]
level: intermediate
source: https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/
complaint: kubectl-fails
clusters: [single, stacked]
touches: [api, etcd, certificates, release, "${controlPlane}"]
cluster: {certificateAge: 8759h45m}
steps:
  - name: the year ends
    run: |
      while ssh ${controlPlane} openssl x509 -noout -checkend 0 -in /etc/kubernetes/pki/apiserver.crt; do sleep 30; done
      sleep 30
evidence:
  - {run: kubectl get nodes, shows: certificate has expired}
  - {run: 'ssh ${controlPlane} kubeadm certs check-expiration', shows: <invalid>}
hints:
  - Read kubectl's error to its end. On a control plane node, kubeadm certs check-expiration works without the API.
  - kubeadm certs renew all issues new certificates. Its last line says what else is needed. Your own kubeconfig has a certificate, too.
  - >-
    On each control plane node, renew the certificates and restart the static pods: move the manifests away, wait, and move them back.
    Then copy /etc/kubernetes/admin.conf to ~/.kube/config on admin.
repair: |
  for node in ${controlPlanes}; do
    ssh $node "kubeadm certs renew all; cp /etc/kubernetes/admin.conf /root/.kube/config"
    ssh $node "mkdir /root/stopped; mv /etc/kubernetes/manifests/*.yaml /root/stopped/"
  done
  sleep 60
  for node in ${controlPlanes}; do ssh $node "mv /root/stopped/*.yaml /etc/kubernetes/manifests/; rmdir /root/stopped"; done
  scp ${controlPlane}:/etc/kubernetes/admin.conf ~/.kube/config
  until kubectl get --raw /readyz; do sleep 5; done
  sleep 60
check:
  - name: every API server can read logs from a kubelet
    run: |
      pod=$(kubectl get pods -n kube-system -l k8s-app=kube-proxy --field-selector spec.nodeName=${worker} -o name)
      for server in ${controlPlanes}; do kubectl --server https://$server:6443 logs -n kube-system $pod --tail=1; done
explanation: |
  The certificates that kubeadm issues last one year. `kubeadm upgrade` renews them, so this happens to clusters that nobody has upgraded.
  Running applications do not use them and keep working. Renewing changes only the files on one node: the components must be restarted,
  and every copy of `admin.conf` must be replaced.
wrong:
  - name: the kubeconfig is forgotten
    run: for node in ${controlPlanes}; do ssh $node "kubeadm certs renew all; reboot"; done; sleep 120
  - name: the certificate for the kubelets is left out
    run: |
      names="apiserver apiserver-etcd-client etcd-server etcd-peer admin.conf controller-manager.conf scheduler.conf"
      for node in ${controlPlanes}; do for name in $names; do ssh $node kubeadm certs renew $name; done; ssh $node reboot; done
      sleep 120
      scp ${controlPlane}:/etc/kubernetes/admin.conf ~/.kube/config
