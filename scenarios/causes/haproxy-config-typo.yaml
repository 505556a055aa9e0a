ksim: 1
cause: haproxy-config-typo
title: HAProxy on ${loadBalancer} does not start, because of a typing mistake in its configuration
topics: [load-balancer]
level: beginner
complaint: kubectl-fails
clusters: [stacked, external]
touches: [api, "${loadBalancer}"]
disruptive: true
vary: {algorithm: [round-robin, roundrobbin, least_conn]}
steps:
  - name: somebody edits the configuration and restarts HAProxy
    run: |
      ssh ${loadBalancer} "sed -i 's/balance roundrobin/balance ${algorithm}/' /etc/haproxy/haproxy.cfg; systemctl restart haproxy"
      sleep 15
evidence:
  - {run: kubectl get nodes, shows: "${loadBalancer}:6443 was refused"}
  - {run: 'ssh ${loadBalancer} journalctl -u haproxy -n 6', shows: balance only supports}
  - {run: 'ssh ${loadBalancer} grep -n balance /etc/haproxy/haproxy.cfg', shows: "balance ${algorithm}"}
hints:
  - Which machine does kubectl connect to? Does an API server answer if you ask it directly, with kubectl --server?
  - The service haproxy on ${loadBalancer} has failed. Its journal names a file and a line.
  - In /etc/haproxy/haproxy.cfg, change balance ${algorithm} to balance roundrobin, and restart haproxy.
repair: |
  ssh ${loadBalancer} "sed -i 's/balance ${algorithm}/balance roundrobin/' /etc/haproxy/haproxy.cfg; systemctl restart haproxy"
  kubectl wait nodes --all --for=condition=Ready --timeout=3m
explanation: |
  A restart stops the old HAProxy before the new one reads its configuration, so one wrong word cuts kubectl and all workers off from the
  API servers. After five failed starts, systemd gives up. `haproxy -c -f /etc/haproxy/haproxy.cfg` finds such a mistake beforehand.
wrong:
  - {name: only restarted, run: 'ssh ${loadBalancer} systemctl restart haproxy'}
