ksim: 1
cause: kubelet-disabled
title: The kubelet on ${worker} was stopped and disabled
topics: [nodes]
level: beginner
complaint: node-not-ready
touches: ["${worker}"]
steps:
  - {name: somebody switches the kubelet off, run: 'ssh ${worker} systemctl disable --now kubelet'}
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} systemctl status kubelet', shows: 'Active: inactive'}
  - {run: 'ssh ${worker} systemctl is-enabled kubelet', shows: ^disabled|kubelet.service; disabled}
hints:
  - kubectl get nodes shows which node it is. Which program on a node sends its heartbeats?
  - Log in to ${worker} with ssh, and run systemctl status kubelet. Read the lines Loaded and Active.
  - The kubelet is stopped, and does not start at boot. systemctl enable --now kubelet changes both.
repair: |
  ssh ${worker} systemctl enable --now kubelet
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  A node is Ready only while its kubelet sends heartbeats, so it becomes NotReady although the machine and its containers still run.
  `systemctl start` starts a service now, and `systemctl enable` makes it start at every boot. This kubelet needed both.
wrong:
  - {name: only started, run: 'ssh ${worker} systemctl start kubelet'}
