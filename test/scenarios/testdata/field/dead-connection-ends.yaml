# A controller manager of an old release sends no pings. Its connection goes through a balancer to an API server whose
# machine is dead, so only the balancer's kernel can notice: it gives up what is never acknowledged after a quarter of an
# hour (tcp_retries2). Then another manager can take over. Seen in kubernetes/kubernetes#75160 and easzlab/kubeasz#257.
ksim: 1
name: dead-connection-ends
cluster: {kubernetes: v1.18, install: kubeadm, topology: stacked-3-two-balancers}
steps:
  - {name: the leader loses power, at: 1m, run: fault crash holder/kube-controller-manager}
duration: 22m
expect:
  - {name: another controller manager leads within 18 minutes, eventually: 'leaders("kube-controller-manager").size() == 1', again: true, between: [1m, 19m]}
  - {name: its node is NotReady, eventually: 'nodes.exists(n, nodes[n].ready == "Unknown")', between: [1m, 21m]}
