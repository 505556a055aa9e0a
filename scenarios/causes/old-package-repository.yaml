ksim: 1
cause: old-package-repository
title: ${worker} still uses the package repository of v1.35, so apt found nothing to upgrade
topics: [upgrades, nodes]
level: intermediate
source: https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/change-package-repository/
complaint: upgrade-unfinished
touches: [release, "${worker}"]
cluster: {kubernetes: v1.35}
disruptive: true
steps:
  - name: the first step is left out on one worker
    run: |
      ssh ${worker} "apt-get update && apt-get install -y kubeadm kubelet kubectl && systemctl restart kubelet"
evidence:
  - {run: kubectl get nodes, shows: "${worker} .* v1.35"}
  - {run: 'ssh ${worker} apt-cache policy kubelet', shows: "Candidate: 1.35"}
  - {run: 'ssh ${worker} cat /etc/apt/sources.list.d/kubernetes.list', shows: deb .*/v1.35/}
hints:
  - kubectl get nodes shows the version of each node's kubelet. Which versions does apt offer on the node that is behind?
  - Each minor release has its own repository. Compare /etc/apt/sources.list.d/kubernetes.list on ${worker} and on another worker.
  - >-
    On ${worker}, change v1.35 to v1.36 in that file and run apt-get update. Install kubeadm, run kubeadm upgrade node, drain the node,
    install and restart the kubelet, and uncordon the node.
repair: |
  ssh ${worker} "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update && apt-get install -y kubeadm"
  ssh ${worker} kubeadm upgrade node
  kubectl drain ${worker} --ignore-daemonsets --timeout=3m
  ssh ${worker} "apt-get install -y kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet"
  kubectl uncordon ${worker}
  sleep 30
explanation: |
  pkgs.k8s.io has a separate repository for each minor release. With the old one, apt reports that the newest version is already
  installed and succeeds, so a script notices nothing. Name the version, as in `apt-get install kubelet='1.36.0-*'`, to get an error
  instead, and check `kubectl get nodes` after each node.
wrong:
  - {name: apt again, run: 'ssh ${worker} "apt-get update; apt-get upgrade -y; systemctl restart kubelet"'}
