ksim: 1
name: two-balancers
title: Two load balancers share a virtual IP, and one of them dies
level: intermediate
lesson: |
  Both load balancers run haproxy and **keepalived**. The kubeconfig files point to a virtual IP, which only one of the
  two machines holds at a time. keepalived on that machine advertises it every second. When the other machine has heard
  nothing for 3.6 s (three times `advert_int`, plus a little more because of its lower priority), it takes over the
  virtual IP. You do not have to do anything, and no node becomes NotReady. With a single load balancer, all workers
  become NotReady after 50 s: see `ksim run balancer-lost`.

  The second machine knows nothing about the existing connections. It resets each one when its next packet arrives, and
  the clients reconnect. An idle connection, such as one from `kubectl get --watch`, breaks at its next ping, up to 30 s
  later.

  When the first load balancer comes back, it reclaims the virtual IP, and **all connections break a second time**. To
  avoid this, set `state BACKUP` and `nopreempt` in `/etc/keepalived/keepalived.conf` on both machines. The virtual IP
  then stays where it is.

  keepalived monitors the other machine, not haproxy. If only haproxy fails, the virtual IP does not move unless a
  `track_script` checks haproxy. If the network between the two machines is cut, both take the virtual IP.
duration: 3m30s
try: [advert_int=5]

cluster:
  topology: stacked
  controlPlanes: 3
  workers: 3
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}

traffic:
  - {name: users, api: read, every: 100ms, timeout: 500ms}

steps:
  - name: a user watches the pods over one long-lived connection
    at: 10s
    run: |
      for n in 1 2; do
        kubectl get pods --watch
        echo "connection $n ended after $SECONDS s"
      done
    background: true
  - name: the load balancer with the virtual IP loses power
    at: 1m
    run: fault crash lb-1
  - name: the second load balancer now has the virtual IP
    at: 1m30s
    run: ssh lb-2 ip -br address
  - name: the first load balancer is switched on again
    at: 2m
    run: fault start lb-1

expect:
  - name: lb-2 takes over
    eventually: '"lb" in machines["lb-2"].addresses'
    between: [1m2s, 1m4s]
  - name: the API is unreachable until the failover
    finally: traffic["users"].longestOutage > duration("2s") && traffic["users"].longestOutage < duration("4s")
  - name: no node becomes NotReady
    always: nodes.all(n, nodes[n].ready == "True")
    steady: true
  - name: lb-1 takes the virtual IP back once it has booted
    eventually: '"lb" in machines["lb-1"].addresses'
    again: true
    between: [2m20s, 2m40s]

questions:
  - before: the load balancer with the virtual IP loses power
    ask: Two load balancers share a virtual IP. The one that holds it loses power. How long is the API unreachable?
    choices: [not at all, for about 3 seconds, for about 50 seconds, until somebody intervenes]
    answer: 2
    shown: the API is unreachable until the failover
    at: 59s
    holds:
      - traffic["users"].longestOutage < duration("1s")
      - traffic["users"].longestOutage > duration("2s") && traffic["users"].longestOutage < duration("10s")
      - traffic["users"].longestOutage > duration("20s") && traffic["users"].up
      - '!traffic["users"].up'
    because: >-
      The second one takes over when it has heard nothing for 3.6 s. The last advertisement came up to a second before
      the power failed.
  - before: the first load balancer is switched on again
    ask: lb-2 now has the virtual IP, and everything works. What happens when lb-1 comes back?
    choices:
      - nothing, lb-2 keeps the virtual IP
      - lb-1 takes the virtual IP back, and open connections survive
      - lb-1 takes the virtual IP back, and open connections break again
    answer: 3
    shown: lb-1 takes the virtual IP back once it has booted
    at: 1m28s
    holds:
      - '"lb" in machines["lb-2"].addresses'
      - '"lb" in machines["lb-1"].addresses && "kubectl" in machines["admin"].processes'
      - '"lb" in machines["lb-1"].addresses && !("kubectl" in machines["admin"].processes)'
    because: lb-1 has the higher priority. It knows nothing about the connections that lb-2 accepted, so it resets them.
