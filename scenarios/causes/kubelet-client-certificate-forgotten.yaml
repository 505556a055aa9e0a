ksim: 1
cause: kubelet-client-certificate-forgotten
title: The certificate with which the API server logs in to the kubelets has expired
topics: [certificates, control-plane]
level: advanced
source: https://github.com/kubernetes/kubernetes/issues/63128
complaint: logs-fail
touches: [certificates]
steps:
  - name: one certificate was left out when the others were renewed
    run: |
      old=$(mktemp -d)
      pki=/etc/kubernetes/pki
      scp ${controlPlane}:$pki/ca.crt ${controlPlane}:$pki/ca.key $old/
      for node in ${controlPlanes}; do
        scp $node:$pki/apiserver-kubelet-client.crt $old/client.crt
        date -s '365 days ago'
        openssl x509 -in $old/client.crt -CA $old/ca.crt -CAkey $old/ca.key -days 365 -out $old/expired.crt
        date -s '365 days'
        scp $old/expired.crt $node:$pki/apiserver-kubelet-client.crt
      done
      rm -r $old
      sleep 30
evidence:
  - {run: 'kubectl logs -n ${namespace} deployment/${app}', shows: provide credentials}
  - {run: 'ssh ${controlPlane} kubeadm certs check-expiration', shows: apiserver-kubelet-client.*<invalid>}
hints:
  - Your own credentials are fine, or kubectl get would fail too. Who else has to log in somewhere when you ask for a log?
  - >-
    Ask for a pod's log, and then read the kubelet's journal on that pod's node. It says why the kubelet refuses the API server.
    Then check the certificates on the control plane nodes.
  - On each control plane node, run kubeadm certs renew apiserver-kubelet-client, and restart the API server.
repair: |
  for node in ${controlPlanes}; do
    ssh $node 'kubeadm certs renew apiserver-kubelet-client; crictl stop $(crictl ps -q --name kube-apiserver)'
    until kubectl --server https://$node:6443 get --raw /readyz; do sleep 5; done
  done
explanation: |
  For `logs` and `exec`, the API server is a client of the kubelet, and logs in with `apiserver-kubelet-client.crt`. It passes the
  kubelet's refusal on to you, so the error seems to be about your own credentials. Each control plane node has its own certificate.
  Renew with `kubeadm certs renew all`, and confirm with `kubeadm certs check-expiration`.
wrong:
  - {name: a new kubeconfig, run: 'scp ${controlPlane}:/etc/kubernetes/admin.conf ~/.kube/config'}
