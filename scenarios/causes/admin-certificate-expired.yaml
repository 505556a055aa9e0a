ksim: 1
cause: admin-certificate-expired
title: The kubeconfig on admin is an old copy, and its client certificate has expired
topics: [certificates]
level: beginner
source: https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/
complaint: kubectl-fails
touches: [api, certificates]
steps:
  - name: the certificate in the kubeconfig is a year old
    run: |
      old=$(mktemp -d)
      scp ${controlPlane}:/etc/kubernetes/pki/ca.crt ${controlPlane}:/etc/kubernetes/pki/ca.key $old/
      awk '/client-certificate-data/ {print $2}' ~/.kube/config | base64 -d > $old/admin.crt
      date -s '365 days ago'
      openssl x509 -in $old/admin.crt -CA $old/ca.crt -CAkey $old/ca.key -days 365 -out $old/expired.crt
      sed -i "s#client-certificate-data: .*#client-certificate-data: $(base64 -w0 $old/expired.crt)#" ~/.kube/config
      date -s '365 days'
      rm -r $old
      sleep 30
evidence:
  - {run: kubectl get nodes, shows: must be logged in}
  - run: awk '/client-certificate-data/ {print $2}' ~/.kube/config | base64 -d | openssl x509 -noout -enddate; date
    shows: notAfter
  - {run: 'ssh ${controlPlane} "kubeadm certs check-expiration | grep admin.conf"', shows: ^admin.conf .* 364d}
hints:
  - The API server answers, but does not know who you are. Does kubectl work on ${controlPlane}?
  - kubectl identifies you by the certificate in ~/.kube/config. Decode it with base64 -d, and read its dates with openssl x509.
  - The certificate has expired. Copy /etc/kubernetes/admin.conf from ${controlPlane} to ~/.kube/config.
repair: |
  scp ${controlPlane}:/etc/kubernetes/admin.conf ~/.kube/config
  kubectl get nodes
explanation: |
  "Unauthorized" means that the API server could not tell who the client is; a known user without permission gets "Forbidden". The server
  gives the reason only in its own log. kubeadm renews the certificate in `/etc/kubernetes/admin.conf` at each upgrade, but knows nothing
  of the copies of that file, which expire on their original date.
wrong:
  - {name: only renewed on the node, run: 'ssh ${controlPlane} kubeadm certs renew admin.conf'}
