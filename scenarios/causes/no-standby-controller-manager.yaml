ksim: 1
cause: no-standby-controller-manager
title: Only ${controlPlane} runs a controller manager
topics: [control-plane]
level: beginner
complaint: failover-fails
clusters: [stacked, external]
touches: [controller-manager, "${controlPlane}", etcd]
steps:
  - name: somebody stops the other controller managers to have only one log to read
    run: |
      for node in ${controlPlanes}; do
        test $node = ${controlPlane} || ssh $node mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/
      done
      sleep 40
evidence:
  - {run: kubectl get pods -n kube-system -l tier=control-plane, shows: "kube-controller-manager-${controlPlane}"}
  - {run: 'ssh ${otherControlPlane} ls /etc/kubernetes/manifests /root', shows: kube-controller-manager.yaml}
hints:
  - Every control plane node should run the same components. Count them in kubectl get pods -n kube-system.
  - There is only one controller manager. On the other control plane nodes, look for its static pod manifest.
  - On each control plane node but ${controlPlane}, move /root/kube-controller-manager.yaml back to /etc/kubernetes/manifests.
repair: |
  for node in ${controlPlanes}; do
    test $node = ${controlPlane} || ssh $node mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/
  done
  sleep 40
explanation: |
  Only one controller manager is active at a time, so nothing seems wrong when the others are missing. They are there to take over its
  Lease, about 15 seconds after it stops renewing it. Without them, nothing replaces lost pods or even marks the failed node as NotReady.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${otherControlPlane} systemctl restart kubelet'}
