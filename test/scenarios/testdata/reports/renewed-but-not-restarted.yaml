# Report 22 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/98310
ksim: 1
name: renewed-but-not-restarted
title: API servers of v1.16 keep their old certificates until they are restarted
cluster: {kubernetes: v1.16.4, controlPlanes: 3, workers: 0}
duration: 8m
steps:
  - name: eleven months later, all certificates are renewed
    at: 10s
    run: |
      fault skew-clock role/control-plane 8000h
      for m in cp-1 cp-2 cp-3; do ssh $m kubeadm alpha certs renew all; done
      ssh cp-1 kubeadm alpha certs check-expiration
    output: '^apiserver .* 364d'
  - name: the old date passes
    at: 2m
    run: |
      fault skew-clock role/control-plane 800h
      ssh cp-1 kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes
    exit: 1
    output: certificate has expired
  - name: a restart helps
    run: |
      for m in cp-1 cp-2 cp-3; do ssh $m 'crictl stop $(crictl ps -q --name kube-)'; done
      sleep 120
      ssh cp-1 kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes
expect:
  - {name: the API servers work, finally: 'api.ready.all(m, api.ready[m])'}
