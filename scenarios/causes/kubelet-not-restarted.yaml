ksim: 1
cause: kubelet-not-restarted
title: The new kubelet on ${worker} was installed, but the old one is still running
topics: [upgrades, nodes]
level: beginner
source: https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/upgrading-linux-nodes/
complaint: upgrade-unfinished
touches: [release, "${worker}"]
cluster: {kubernetes: v1.35}
steps:
  - name: the last step is left out on one worker
    run: |
      ssh ${worker} "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update && apt-get install -y kubeadm"
      ssh ${worker} "kubeadm upgrade node && apt-get install -y kubelet kubectl"
evidence:
  - {run: kubectl get nodes, shows: "${worker} .* v1.35"}
  - {run: 'ssh ${worker} dpkg -l kubelet', shows: kubelet +1.36}
  - {run: 'ssh ${worker} "systemctl status kubelet | grep Active"', shows: 'active \(running\) since'}
hints:
  - kubectl get nodes shows the version of each node's kubelet.
  - On ${worker}, compare that with the version of the installed package. Since when has the kubelet been running?
  - Run systemctl daemon-reload and systemctl restart kubelet on ${worker}.
repair: |
  ssh ${worker} "systemctl daemon-reload; systemctl restart kubelet"
  sleep 20
  kubectl get nodes
explanation: |
  Installing a package replaces the file on disk, but a running process keeps the program with which it started. The VERSION in
  `kubectl get nodes` is what the running kubelet reports. Left like this, the node would change its release at the next reboot, when
  nobody expects it.
wrong:
  - {name: kubeadm again, run: 'ssh ${worker} kubeadm upgrade node'}
