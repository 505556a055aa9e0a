ksim: 1
cause: etcd-wrong-certificate-path
title: The manifest of etcd names a certificate file that does not exist
topics: [etcd, certificates]
level: beginner
complaint: kubectl-fails
clusters: [single]
touches: [etcd, api, "${controlPlane}"]
vary: {file: [server-certificate.crt, etcd-server.crt, server.pem]}
steps:
  - name: somebody edits the manifest of etcd
    run: ssh ${etcd} "sed -i 's#etcd/server.crt#etcd/${file}#' /etc/kubernetes/manifests/etcd.yaml"
evidence:
  - {run: 'ssh ${etcd} crictl ps -a --name etcd', shows: 'Exited +etcd'}
  - {run: "ssh ${etcd} 'crictl logs --tail=2 $(crictl ps -a -q --name etcd | head -1)'", shows: '${file}: no such file or directory'}
  - {run: 'ssh ${etcd} ls /etc/kubernetes/pki/etcd', shows: '^server.crt'}
hints:
  - Without kubectl, log in to the control plane node. crictl ps -a shows which containers have exited.
  - The API server needs etcd. Read the log of the etcd container with crictl logs.
  - In /etc/kubernetes/manifests/etcd.yaml, --cert-file must be /etc/kubernetes/pki/etcd/server.crt.
repair: |
  ssh ${etcd} "sed -i 's#etcd/${file}#etcd/server.crt#' /etc/kubernetes/manifests/etcd.yaml"
  until kubectl get --raw /readyz; do sleep 5; done
explanation: |
  The kubelet restarts a static pod as soon as its manifest changes, and etcd exits if it cannot read its certificate.
  The API server cannot work without etcd, so it looks broken, too. When several components fail, begin with the one
  that the others depend on. `crictl` shows containers and their logs without the API server.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${etcd} systemctl restart kubelet'}
