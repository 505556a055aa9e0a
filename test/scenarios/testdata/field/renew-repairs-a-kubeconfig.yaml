# A renewal needs only the client certificate of a kubeconfig file and replaces its key and CA, but the CA must be embedded.
# Source: cmd/kubeadm/app/phases/certs/renewal/readwriter.go; checked with kubeadm v1.34
ksim: 1
name: renew-repairs-a-kubeconfig
cluster: {kubernetes: v1.34, topology: single, workers: 0}
steps:
  - name: a damaged key and CA
    on: cp-1
    run: |
      cd /etc/kubernetes; sed -i -E 's/(client-key-data|certificate-authority-data):.*/\1: Zm9v/' admin.conf
      kubeadm certs renew admin.conf && kubectl --kubeconfig admin.conf get namespace default
    output: 'default +Active'
  - name: a CA in another file
    on: cp-1
    run: |
      cd /etc/kubernetes; sed -i 's#certificate-authority-data:.*#certificate-authority: /etc/kubernetes/pki/ca.crt#' admin.conf
      kubeadm certs renew admin.conf
    exit: 1
    output: 'admin.conf does not have an embedded server certificate'
