# Report 23 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/102283
ksim: 1
name: new-authority
title: With a new certificate authority, kubectl works and the workers are locked out
# differs: the workers' kubelets log an unknown authority, and the control plane node stays Ready
cluster: {kubernetes: v1.16.9, controlPlanes: 1, workers: 2}
duration: 6m
steps:
  - at: 10s
    on: cp-1
    run: |
      rm -rf /etc/kubernetes/pki/* /etc/kubernetes/*.conf
      kubeadm init phase certs all
      kubeadm init phase kubeconfig all
  - {on: admin, run: fault reboot cp-1 --for 30s}
  - {name: kubectl works, at: 5m, run: ssh cp-1 kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes, output: 'worker-1 +NotReady'}
  - {name: the kubelets are refused, run: ssh worker-1 journalctl -u kubelet -n 20, output: Unauthorized}
expect:
  - {name: the workers are lost, finally: 'nodes["worker-1"].ready == "Unknown" && nodes["worker-2"].ready == "Unknown"'}
