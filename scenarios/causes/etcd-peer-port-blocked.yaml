ksim: 1
cause: etcd-peer-port-blocked
title: A firewall rule on ${etcd} cuts its etcd member off from the others
topics: [etcd]
level: intermediate
complaint: control-plane-degraded
clusters: [stacked]
touches: [etcd, "${etcd}"]
steps:
  - name: somebody closes a port that looks unused
    run: ssh ${etcd} "iptables -A INPUT -p tcp --dport 2380 -j DROP; iptables -A OUTPUT -p tcp --dport 2380 -j DROP"
evidence:
  - {run: 'for machine in ${etcds}; do echo $machine $(ssh $machine curl -s http://127.0.0.1:2381/health); done', shows: NO LEADER}
  - {run: 'ssh ${otherEtcd} nc -zv -w 2 ${etcd} 2380', shows: timed out}
  - {run: 'ssh ${etcd} iptables -S', shows: '--dport 2380 -j DROP'}
hints:
  - Ask each etcd member about its health, and read the log of the one that is not healthy.
  - The member on ${etcd} runs, but has no leader. Can it reach the others on their peer port, 2380, and can they reach it?
  - iptables -S on ${etcd} shows two rules that drop port 2380. Delete both with iptables -D.
repair: |
  ssh ${etcd} "iptables -D INPUT -p tcp --dport 2380 -j DROP; iptables -D OUTPUT -p tcp --dport 2380 -j DROP"
  until ssh ${etcd} curl -sf http://127.0.0.1:2381/health; do sleep 5; done
explanation: |
  etcd serves clients on port 2379, and its members talk to each other on port 2380. A member that is cut off from its
  peers keeps running and accepts connections, but has no leader and cannot serve requests. Its data is intact, so it
  catches up as soon as the network allows. A timeout, unlike a refused connection, points to dropped packets.
