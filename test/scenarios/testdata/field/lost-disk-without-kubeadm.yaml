# Without kubeadm, a machine's configuration is installed with its programs. So after a lost disk its kubelet still has credentials.
ksim: 1
name: lost-disk-without-kubeadm
cluster: {install: systemd, controlPlanes: 1, workers: 1}
steps:
  - {at: 1s, run: fault crash worker-1; fault lose-disk worker-1; kubectl delete node worker-1; fault start worker-1}
  - {after: 2m, run: kubectl get node worker-1, output: 'worker-1 +Ready'}
