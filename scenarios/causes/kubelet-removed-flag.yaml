ksim: 1
cause: kubelet-removed-flag
title: The kubelet on ${worker} is given a flag that its release no longer has
topics: [upgrades, nodes]
level: beginner
source: https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/kubelet-integration/
complaint: node-not-ready
touches: ["${worker}"]
vary: {oldFlag: [container-runtime=remote, network-plugin=cni, "pod-infra-container-image=registry.k8s.io/pause:3.9"]}
steps:
  - name: the kubelet restarts with the flags of an older release
    run: ssh ${worker} "echo KUBELET_EXTRA_ARGS=--${oldFlag} > /etc/default/kubelet; systemctl restart kubelet"
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} journalctl -u kubelet -n 5', shows: unknown flag}
  - {run: 'ssh ${worker} "systemctl cat kubelet | grep EnvironmentFile"', shows: /etc/default/kubelet}
  - {run: 'ssh ${worker} cat /etc/default/kubelet', shows: "EXTRA_ARGS=--${oldFlag}"}
hints:
  - Find the node with kubectl get nodes, log in to it, and read the kubelet's journal.
  - The kubelet on ${worker} refuses one of its flags. systemctl cat kubelet lists the files from which its flags come.
  - Remove --${oldFlag} from /etc/default/kubelet, and restart the kubelet.
repair: |
  ssh ${worker} "echo KUBELET_EXTRA_ARGS= > /etc/default/kubelet; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  A deprecated flag only causes a warning, until a release removes it. From then on the kubelet does not start. kubeadm maintains
  `/var/lib/kubelet/kubeadm-flags.env`, but never touches `/etc/default/kubelet`, so old flags survive there. Compare your own flags with
  the release notes before an upgrade, and upgrade one node first.
wrong:
  - {name: rebooted, run: "ssh ${worker} reboot\nsleep 90"}
