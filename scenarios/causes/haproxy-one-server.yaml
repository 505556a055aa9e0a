ksim: 1
cause: haproxy-one-server
title: HAProxy knows only the API server on ${controlPlane}, because the others are commented out
topics: [load-balancer]
level: beginner
complaint: failover-fails
clusters: [stacked, external]
touches: ["${loadBalancer}", "${controlPlane}", etcd]
steps:
  - name: somebody takes servers out for maintenance, and forgets them
    on: ${loadBalancer}
    run: |
      sed -i '/^ *server /s/server/#server/; s/#server ${controlPlane} /server ${controlPlane} /' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy
evidence:
  - {run: 'ssh ${loadBalancer} "journalctl -u haproxy | grep -e DOWN -e ALERT | tail -2"', shows: no server available}
  - {run: 'ssh ${loadBalancer} "grep ''server '' /etc/haproxy/haproxy.cfg"', shows: "#server"}
hints:
  - Follow a request from kubectl or a kubelet to an API server. What must notice that one of them is gone?
  - Read HAProxy's journal on ${loadBalancer}. How many servers were left during the test?
  - Remove the comment signs before the server lines in /etc/haproxy/haproxy.cfg, and restart haproxy.
repair: |
  ssh ${loadBalancer} "sed -i 's/#server /server /' /etc/haproxy/haproxy.cfg; systemctl restart haproxy"
  kubectl get nodes
explanation: |
  Several API servers help only if the load balancer knows them all. With one of them in its list, everything looks healthy until that
  one fails. The same happens when a control plane node joins later, since kubeadm does not configure the load balancer. Only a failover
  test, or an alert on the number of servers that are up, reveals it.
wrong:
  - {name: only restarted, run: 'ssh ${loadBalancer} systemctl restart haproxy'}
