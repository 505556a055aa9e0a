ksim: 1
cause: apiserver-wrong-etcd-ca
title: The API server on ${controlPlane} checks etcd's certificate against the wrong CA
topics: [certificates, control-plane, etcd]
level: intermediate
complaint: control-plane-degraded
clusters: [stacked, external]
touches: ["${controlPlane}"]
steps:
  - name: somebody edits the API server's manifest
    run: |
      ssh ${controlPlane} "sed -i '/--etcd-cafile/s#=.*#=/etc/kubernetes/pki/ca.crt#' /etc/kubernetes/manifests/kube-apiserver.yaml"
      sleep 90
evidence:
  - {run: kubectl get nodes, shows: "${controlPlane} +NotReady"}
  - run: ssh ${controlPlane} 'crictl logs --tail 3 $(crictl ps -aq --name kube-apiserver | tail -1)'
    shows: signed by unknown authority
  - {run: 'ssh ${controlPlane} grep etcd-cafile /etc/kubernetes/manifests/kube-apiserver.yaml', shows: etcd-cafile=.*pki/ca.crt}
  - {run: 'ssh ${otherControlPlane} grep etcd-cafile /etc/kubernetes/manifests/kube-apiserver.yaml', shows: etcd-cafile=.*etcd/ca.crt}
hints:
  - The API no longer hears from one control plane node, so its pods only seem to run. Use crictl ps -a and crictl logs on that node.
  - The API server on ${controlPlane} does not trust the server on port 2379. Compare its flags with those on ${otherControlPlane}.
  - In /etc/kubernetes/manifests/kube-apiserver.yaml on ${controlPlane}, --etcd-cafile must name etcd's CA, as on ${otherControlPlane}.
repair: |
  ca=$(ssh ${otherControlPlane} grep etcd-cafile /etc/kubernetes/manifests/kube-apiserver.yaml | cut -d= -f2)
  ssh ${controlPlane} "sed -i '/--etcd-cafile/s#=.*#=$ca#' /etc/kubernetes/manifests/kube-apiserver.yaml"
  until kubectl --server https://${controlPlane}:6443 get --raw /readyz; do sleep 5; done
  kubectl wait node/${controlPlane} --for=condition=Ready --timeout=2m
explanation: |
  etcd has a CA of its own, so that a certificate for the cluster gives no access to the database. Both files are called `ca.crt`.
  "Certificate signed by unknown authority" is the client's complaint: it was given the wrong CA for this server. The load balancer hid
  the failure by sending all requests to the remaining API servers.
wrong:
  - {name: the certificates are renewed, run: 'ssh ${controlPlane} kubeadm certs renew all'}
