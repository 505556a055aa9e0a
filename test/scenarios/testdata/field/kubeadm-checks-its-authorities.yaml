# kubeadm checks a CA before it lists or renews a certificate. Without the CA's key, it checks the signed certificates too.
# Source: UsingExternalCA in cmd/kubeadm/app/phases/certs/certs.go; checked with kubeadm v1.34
ksim: 1
name: kubeadm-checks-its-authorities
cluster: {kubernetes: v1.34, topology: single, workers: 0}
steps:
  - name: a missing CA
    on: cp-1
    run: cp -r /etc/kubernetes/pki /root/a; rm /root/a/etcd/ca.crt; kubeadm certs check-expiration --cert-dir /root/a
    exit: 1
    output: 'external CA condition for etcd/ca certificate authority: failure loading certificate for etcd CA'
  - name: ca.crt is not a CA certificate
    on: cp-1
    run: cd /root/a; cp apiserver.crt ca.crt; cp apiserver.key ca.key; kubeadm certs renew apiserver --cert-dir /root/a
    exit: 1
    output: 'certificate CA is not a CA'
  - name: an external CA and a missing certificate
    on: cp-1
    run: cp -r /etc/kubernetes/pki /root/b; cd /root/b; mv ca.key apiserver.crt /root; kubeadm certs renew all --cert-dir /root/b
    exit: 1
    output: 'failure loading certificate for API server'
  - name: an external CA and expired certificates
    on: cp-1
    run: mv /root/apiserver.crt /root/b; date -s '+400 days'; kubeadm certs check-expiration --cert-dir /root/b
    exit: 1
    output: 'certificate API server is not signed by corresponding CA: x509: certificate has expired'
  - name: an expired CA
    on: cp-1
    run: date -s '+4000 days'; kubeadm certs renew apiserver
    output: 'could not validate bounds for certificate CA: the certificate has expired'
