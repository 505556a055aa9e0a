ksim: 1
cause: kubelet-wrong-port
title: The kubelet on ${worker} looks for the API server on port ${wrongPort}
topics: [nodes]
level: beginner
complaint: node-not-ready
touches: ["${worker}"]
vary: {wrongPort: ["6553", "6433", "8443"]}
steps:
  - name: somebody edits the kubelet's kubeconfig
    run: ssh ${worker} "sed -i '/server:/s/:6443/:${wrongPort}/' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} journalctl -u kubelet -n 3', shows: ":${wrongPort}: connect: connection refused"}
  - {run: 'ssh ${worker} grep server: /etc/kubernetes/kubelet.conf', shows: "server: .*:${wrongPort}"}
  - {run: 'ssh ${otherWorker} grep server: /etc/kubernetes/kubelet.conf', shows: "server: .*:6443"}
hints:
  - Find the node with kubectl get nodes, and log in to it. A kubelet can be running and still fail to report.
  - Read journalctl -u kubelet on ${worker}. Which address does the kubelet call, and which one does your kubectl call?
  - The server's port in /etc/kubernetes/kubelet.conf must be 6443. Correct it, and restart the kubelet.
repair: |
  ssh ${worker} "sed -i '/server:/s/:${wrongPort}/:6443/' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  The kubelet finds the API server through its own kubeconfig, `/etc/kubernetes/kubelet.conf`, which it reads when it starts. With a wrong
  address it keeps running and retrying, so `systemctl status` says `active` while no heartbeat arrives. "Connection refused" means that
  the machine answered, but nothing listens on that port.
wrong:
  - name: corrected, but not restarted
    run: ssh ${worker} "sed -i '/server:/s/:${wrongPort}/:6443/' /etc/kubernetes/kubelet.conf"
