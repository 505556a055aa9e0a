# Certificates could not expire within the longest run. A kubelet that is connected goes on; new clients refuse the server.
ksim: 1
name: certificates-expire
cluster: {workers: 1, certificateAge: 8759h58m}
duration: 3m
steps:
  - {at: 1s, on: cp-1, run: kubeadm certs check-expiration, output: 'admin.conf +Jan 01, 2026 00:02 UTC +\d+s'}
  - {on: cp-1, run: kubeadm token list | wc -l, output: '^1$'}
  - {at: 2m, on: admin, run: kubectl get nodes, exit: 1, output: 'certificate has expired .* is after 2026-01-01T00:02:00Z'}
expect:
  - {name: the controller manager is locked out, finally: 'leaders("kube-controller-manager").size() == 0'}
