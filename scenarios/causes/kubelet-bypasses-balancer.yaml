ksim: 1
cause: kubelet-bypasses-balancer
title: The kubelet on ${worker} connects to ${controlPlane} directly, not to the load balancer
topics: [load-balancer, nodes]
level: intermediate
complaint: failover-fails
clusters: [stacked, external]
touches: ["${worker}", "${controlPlane}", etcd]
steps:
  - name: a workaround from an outage of the load balancer stays in place
    run: ssh ${worker} "sed -i '/server:/s/${loadBalancer}/${controlPlane}/' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
evidence:
  - {run: kubectl get events --field-selector reason=NodeNotReady, shows: "NodeNotReady +node/${worker}"}
  - run: 'for node in ${workers}; do echo $node $(ssh $node grep server: /etc/kubernetes/kubelet.conf); done'
    shows: "server: https://${controlPlane}:"
hints:
  - The cluster's events tell what happened during the test. Which nodes became NotReady?
  - ${worker} was NotReady while ${controlPlane} was off. Where does its kubelet send its heartbeats?
  - On ${worker}, set the server in /etc/kubernetes/kubelet.conf to https://${loadBalancer}:6443, and restart the kubelet.
repair: |
  ssh ${worker} "sed -i '/server:/s/${controlPlane}/${loadBalancer}/' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  A kubeconfig names one server, and a kubelet never tries another. Pointing it at an API server is a good workaround while the load
  balancer is down, but ties the worker to that node: if the node fails, the worker becomes NotReady, and five minutes later its pods
  are evicted. Note such workarounds down, and undo them.
wrong:
  - name: another control plane node
    run: ssh ${worker} "sed -i '/server:/s/${controlPlane}/${otherControlPlane}/' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
