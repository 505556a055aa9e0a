ksim: 1
cause: haproxy-disabled
title: HAProxy on ${loadBalancer} was not enabled, and did not come back after a reboot
topics: [load-balancer]
level: beginner
complaint: kubectl-fails
clusters: [stacked, external]
touches: [api, "${loadBalancer}"]
disruptive: true
steps:
  - {name: the service runs but is not enabled, run: 'ssh ${loadBalancer} systemctl disable haproxy'}
  - {name: the machine is rebooted, run: "fault reboot ${loadBalancer} --for 20s\nsleep 40"}
evidence:
  - {run: kubectl get nodes, shows: "${loadBalancer}:6443 was refused"}
  - {run: 'kubectl --server https://${controlPlane}:6443 get --raw /readyz', shows: ^ok$}
  - {run: 'ssh ${loadBalancer} "uptime; systemctl status haproxy"', shows: haproxy.service; disabled}
hints:
  - Which machine does kubectl connect to? Does an API server answer if you ask it directly, with kubectl --server?
  - Nothing listens on port 6443 of ${loadBalancer}. Log in, and look at the service haproxy.
  - HAProxy is stopped, and does not start at boot. systemctl enable --now haproxy changes both.
repair: |
  ssh ${loadBalancer} systemctl enable --now haproxy
  kubectl wait nodes --all --for=condition=Ready --timeout=3m
explanation: |
  kubectl and the workers reach the API servers only through the load balancer, so a single one is a single point of failure. While it is
  down, the control plane takes every worker for dead, and the pods count as not ready until their kubelets report again. A service that
  was started but never enabled works until the first reboot.
wrong:
  - {name: only started, run: "ssh ${loadBalancer} systemctl start haproxy\nsleep 60"}
  - {name: kubectl bypasses it, run: 'kubectl config set-cluster kubernetes --server https://${controlPlane}:6443'}
