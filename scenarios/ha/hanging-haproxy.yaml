ksim: 1
name: hanging-haproxy
title: keepalived checks haproxy with a script, and takes half a minute to notice a hang
level: intermediate
lesson: |
  This is the setup from the kubeadm guide: **haproxy** and **keepalived** run on each control plane node. haproxy
  listens on port 8443 and spreads connections across all API servers. keepalived assigns the virtual IP to one node.

  When that node loses power, another one takes over the virtual IP after 3.6 s. If haproxy hangs, failover takes **nine
  times as long**. keepalived runs `/etc/keepalived/check_apiserver.sh` every 3 s, and the guide sets `fall 10`, so it
  takes ten failures in a row. The node's priority then drops from 101 to 99. The other nodes, at 100, now ignore its
  advertisements, and one of them takes over the virtual IP 3.6 s later.

  A smaller `fall` shortens the outage, but the virtual IP then also moves whenever an API server is briefly slow, and
  each move breaks all connections. With `--set fall=2`, it moves after about 10 s.
duration: 1m40s
try: [fall=2]

params:
  fall: 10

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: keepalived, script: {fall: "${fall}"}}

traffic:
  - {name: users, api: read, every: 250ms, timeout: 1s}

steps:
  - name: haproxy hangs on the node with the virtual IP
    at: 20s
    run: fault pause haproxy@cp-1 --for 50s
  - name: keepalived's log shows what happened
    at: 1m
    run: ssh cp-1 journalctl -u keepalived | tail -n 5
    output: Changing effective priority from 101 to 99

expect:
  - name: another node takes the address
    eventually: '!("lb" in machines["cp-1"].addresses)'
    between: [51s, 56s]
  - name: until then, the API is unreachable
    finally: traffic["users"].longestOutage > duration("30s") && traffic["users"].longestOutage < duration("37s")
  - name: cp-1 takes the virtual IP back after two successful checks
    eventually: '"lb" in machines["cp-1"].addresses'
    again: true
    between: [1m12s, 1m20s]

questions:
  - before: haproxy hangs on the node with the virtual IP
    ask: >-
      haproxy hangs on the node with the virtual IP. keepalived checks it every 3 seconds, with "fall 10", as in the
      kubeadm guide. After how many seconds does the virtual IP move?
    measured: another node takes the address
    within: 5s
    because: The script has to fail ten times, which takes about 30 s. The other nodes then wait another 3.6 s.
