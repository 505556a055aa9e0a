# From v1.31 on, a certificate that is made while the clock is ahead is not yet valid once the clock is corrected.
# Source: CertificateBackdate in cmd/kubeadm/app/phases/certs/certlist.go and renewal/manager.go, v1.30 and v1.31
ksim: 1
name: renewed-while-the-clock-is-ahead
params: {release: v1.31, invalid: 2}
# also: release=v1.30 invalid=0
cluster: {kubernetes: "${release}", topology: single, workers: 0}
steps:
  - on: cp-1
    run: |
      cd /etc/kubernetes/pki; date -s '+30 days'
      kubeadm certs renew apiserver
      rm apiserver-kubelet-client.*; kubeadm init phase certs apiserver-kubelet-client
      date -s '-30 days'
      echo "invalid: $(for c in apiserver apiserver-kubelet-client; do openssl verify -CAfile ca.crt $c.crt 2>&1; done | grep -c 'not yet')"
    output: 'invalid: ${invalid}'
