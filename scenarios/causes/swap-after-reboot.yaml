ksim: 1
cause: swap-after-reboot
title: Swap came back when ${worker} was rebooted, and the kubelet refuses to run with it
topics: [nodes]
level: intermediate
source: https://github.com/kubernetes/kubeadm/issues/1008
complaint: node-not-ready
touches: ["${worker}"]
disruptive: true
steps:
  - name: the machine has a swap file in /etc/fstab
    run: |
      ssh ${worker} "fallocate -l 2G /swap.img; chmod 600 /swap.img; mkswap /swap.img"
      ssh ${worker} "echo '/swap.img none swap sw 0 0' >> /etc/fstab"
  - {name: it is rebooted, run: "fault reboot ${worker} --for 20s\nsleep 60"}
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} journalctl -u kubelet -n 5', shows: running with swap on is not supported}
  - {run: 'ssh ${worker} "uptime; cat /etc/fstab"', shows: /swap.img none swap}
hints:
  - Find the node with kubectl get nodes, and log in to it. How long has it been up, and what does its kubelet say?
  - The kubelet on ${worker} refuses to run with swap. What has switched swap on, and will it do so again?
  - Run swapoff -a, and remove the swap file's line from /etc/fstab.
repair: |
  ssh ${worker} "swapoff -a; sed -i '/ swap /s/^/#/' /etc/fstab; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  By default the kubelet does not start on a machine with swap. `swapoff -a` lasts only until the next boot, when everything in
  `/etc/fstab` is switched on again, so the mistake can stay hidden for months. Remove the line there, or allow swap with
  `failSwapOn: false` in the kubelet's configuration.
wrong:
  - {name: only switched off, run: "ssh ${worker} swapoff -a\nsleep 30"}
