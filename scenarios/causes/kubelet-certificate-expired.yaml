ksim: 1
cause: kubelet-certificate-expired
title: The client certificate of the kubelet on ${worker} expired before it was rotated
topics: [certificates, nodes]
level: advanced
source: https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/troubleshooting-kubeadm/
complaint: node-not-ready
touches: ["${worker}"]
steps:
  - name: the kubelet's certificate is a year old
    run: |
      old=$(mktemp -d)
      pem=/var/lib/kubelet/pki/kubelet-client-current.pem
      scp ${controlPlane}:/etc/kubernetes/pki/ca.crt ${controlPlane}:/etc/kubernetes/pki/ca.key $old/
      ssh ${worker} cat $pem > $old/kubelet.pem
      date -s '365 days ago'
      openssl x509 -in $old/kubelet.pem -CA $old/ca.crt -CAkey $old/ca.key -days 365 -out $old/expired.pem
      date -s '365 days'
      openssl rsa -in $old/kubelet.pem >> $old/expired.pem
      ssh ${worker} "cat > $pem" < $old/expired.pem
      rm -r $old
  - {name: the kubelet is restarted, after: 5s, run: 'ssh ${worker} systemctl restart kubelet'}
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} journalctl -u kubelet -n 5', shows: is expired}
  - {run: 'ssh ${worker} openssl x509 -noout -subject -dates -in /var/lib/kubelet/pki/kubelet-client-current.pem', shows: notAfter}
hints:
  - Read the kubelet's journal on the node. The missing bootstrap file is only a consequence; look at the line before it.
  - The kubelet on ${worker} needs a new client certificate, and cannot request one without a valid one. Which machine has the CA's key?
  - >-
    On ${controlPlane}, kubeadm kubeconfig user --org system:nodes --client-name system:node:${worker} prints a kubeconfig. Install it as
    /etc/kubernetes/kubelet.conf on ${worker}, with the server address of the old one. Delete /var/lib/kubelet/pki/kubelet-client*,
    and restart the kubelet.
repair: |
  ssh ${controlPlane} "kubectl get configmap kubeadm-config -n kube-system -o jsonpath='{.data.ClusterConfiguration}' > cluster.yaml"
  ssh ${controlPlane} kubeadm kubeconfig user --config cluster.yaml --org system:nodes --client-name system:node:${worker} > kubelet.conf
  scp kubelet.conf ${worker}:/etc/kubernetes/kubelet.conf
  ssh ${worker} "rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  A kubelet rotates its client certificate by asking the API server, for which it needs the old one to be still valid. If it misses that
  chance, for example because the machine was off, it falls back on `bootstrap-kubelet.conf`, which kubeadm deleted after the join.
  `kubeadm certs renew` does not cover kubelets. Issue a new kubeconfig on a control plane node, or reset the node and join it again.
  A copy of `admin.conf` is no substitute: whoever breaks into the worker would own the cluster.

  On a real cluster, one step remains. The new kubeconfig contains a certificate that rotation does not update. Once the node is Ready,
  replace `client-certificate-data` and `client-key-data` in it with `client-certificate` and `client-key`, both set to
  `/var/lib/kubelet/pki/kubelet-client-current.pem`, and restart the kubelet. Otherwise the failure can return in a year.
wrong:
  - {name: the control plane's certificates are renewed, run: 'ssh ${controlPlane} kubeadm certs renew all'}
  - name: the kubelet gets the administrator's kubeconfig
    run: |
      scp ~/.kube/config ${worker}:/etc/kubernetes/kubelet.conf
      ssh ${worker} systemctl restart kubelet
