# What the API, the machine's files, systemd and journalctl say of a machine is the same. The node had Ubuntu and the file
# Debian; and journalctl showed etcd's log, although it runs in a static pod, for which systemd knows no unit.
ksim: 1
name: machine-of-one-piece
duration: 1m
cluster: {workers: 1, topology: single}
steps:
  - {at: 10s, run: kubectl get nodes -o wide, output: Ubuntu 24.04}
  - {at: 20s, on: worker-1, run: cat /etc/os-release, output: Ubuntu 24.04}
  - at: 25s
    run: '[ "$(ssh worker-1 cat /etc/machine-id)" = "$(kubectl get node worker-1 -o jsonpath={.status.nodeInfo.machineID})" ]'
  - at: 28s
    run: 'ssh worker-1 crictl version | grep "RuntimeVersion:  v$(kubectl get node worker-1 -o jsonpath={.status.nodeInfo.containerRuntimeVersion} | cut -d/ -f3)$"'
  - {at: 30s, on: cp-1, run: systemctl status etcd, exit: any, output: could not be found}
  - {at: 35s, on: cp-1, run: journalctl -u etcd, output: No entries}
  - {at: 40s, on: cp-1, run: journalctl -u kubelet, output: Started kubelet}
