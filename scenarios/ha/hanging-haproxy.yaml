ksim: 1
name: hanging-haproxy
title: keepalived checks haproxy with a script, and needs half a minute to notice that it hangs
level: intermediate
lesson: |
  This is the setup of kubeadm's guide: **haproxy** and **keepalived** run on each control plane node. haproxy listens on
  port 8443 and spreads the connections over all API servers. keepalived gives one node the shared address.

  When that node loses power, another one has the address after 3.6 s. If haproxy hangs, it takes **nine times as long**.
  keepalived runs `/etc/keepalived/check_apiserver.sh` every 3 s, and the guide has `fall 10`: only the tenth failure in a
  row counts. Then the priority of the node falls from 101 to 99. The others, with 100, now ignore its announcements, and
  one of them takes the address 3.6 s later.

  A smaller `fall` shortens the outage, but the address then also moves when an API server is slow for a moment, and each
  move breaks all connections. With `--set fall=2` the address moves after about 10 s.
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
  - name: haproxy hangs on the node that has the address
    at: 20s
    run: fault pause haproxy@cp-1 --for 50s
  - name: keepalived has logged what it saw
    at: 1m
    run: ssh cp-1 journalctl -u keepalived | tail -n 5
    output: Changing effective priority from 101 to 99

expect:
  - name: another node takes the address
    eventually: '!("lb" in machines["cp-1"].addresses)'
    between: [51s, 56s]
  - name: until then the API cannot be reached
    finally: traffic["users"].longestOutage > duration("30s") && traffic["users"].longestOutage < duration("37s")
  - name: cp-1 takes the address back when its script has succeeded twice
    eventually: '"lb" in machines["cp-1"].addresses'
    again: true
    between: [1m12s, 1m20s]

questions:
  - before: haproxy hangs on the node that has the address
    ask: keepalived checks haproxy every 3 seconds, as in kubeadm's guide. After how many seconds does the address move?
    measured: another node takes the address
    within: 5s
    because: Ten runs of the script must fail, which takes about 30 s. The other nodes then wait for another 3.6 s.
