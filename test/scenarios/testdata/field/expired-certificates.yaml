ksim: 1
name: expired-certificates
title: A year and a day after kubeadm init, on machines that were off all the time
params: {release: v1.28}
# also: release=v1.20
# also: release=v1.36
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 12m
steps:
  - name: a year later
    at: 30s
    run: |
      fault skew-clock cp-1 worker-1 8784h
      sleep 60
      ssh cp-1 kubeadm certs check-expiration
    output: '(?s)<invalid>'
  - name: nobody is let in
    run: ssh cp-1 kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes
    exit: 1
    output: 'certificate has expired or is not yet valid'
  - name: a kubelet that starts now has no certificate to show
    run: ssh worker-1 'systemctl restart kubelet; sleep 5; journalctl -u kubelet | grep bootstrap'
    output: 'unable to load bootstrap kubeconfig'
  - name: renewed, and the static pods restarted as the documentation says
    at: 3m
    on: cp-1
    run: |
      kubeadm certs renew all
      mkdir /root/off; mv /etc/kubernetes/manifests/*.yaml /root/off/
      sleep 20
      mv /root/off/*.yaml /etc/kubernetes/manifests/
      sleep 120
      kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes
expect:
  - name: the API server is back
    finally: api.ready["cp-1"]
