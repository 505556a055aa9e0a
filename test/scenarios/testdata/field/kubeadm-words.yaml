# kubeadm join names the phase in which it failed, as init does, and exits with 1; kubeadm reset -f does not warn of what it
# reverts, and says first where it reads the configuration (workflow/runner.go, cmd/phases/reset, v1.30).
ksim: 1
name: kubeadm-words
cluster: {kubernetes: v1.30, topology: single, workers: 1}
steps:
  - {at: 5s, run: 'ssh worker-1 "$(ssh cp-1 kubeadm token create --print-join-command)" 2>&1', exit: 1, output: 'error execution phase preflight: \[preflight\] Some fatal errors occurred'}
  - {at: 20s, run: ssh cp-1 kubeadm reset -f 2>&1, output: 'Deleted contents of the etcd data directory: /var/lib/etcd'}
  - {at: 40s, run: ssh worker-1 kubeadm reset -f 2>&1, output: 'No kubeadm config, using etcd pod spec to get data directory'}
  - {at: 50s, run: ssh worker-1 kubeadm join cp-1:6443 --token abcdef.0123456789abcdef 2>&1, exit: 3, output: '^discovery'}
