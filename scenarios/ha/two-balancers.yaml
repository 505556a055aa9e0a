ksim: 1
name: two-balancers
title: Two load balancers share one address, and one of them dies
level: intermediate
lesson: |
  Both load balancers run haproxy and **keepalived**. The kubeconfig files contain an address that only one of the two
  machines has at a time. The keepalived on that machine announces this every second. When the other machine has heard
  nothing for 3.6 s (three times `advert_int`, and a little more because of its lower priority), it takes over the
  address. You do not have to do anything, and no node becomes NotReady. With a single load balancer all workers become
  NotReady after 50 s: see `ksim run balancer-lost`.

  The second machine does not know the existing connections. It resets each one when its next packet arrives, and
  clients connect again. An idle connection, such as that of `kubectl get --watch`, breaks with its next ping, up
  to 30 s later.

  When the first load balancer returns, it takes the address back, and **all connections break a second time**. To avoid that, set
  `state BACKUP` and `nopreempt` on both machines, in `/etc/keepalived/keepalived.conf`. The address then stays where it is.

  keepalived watches the other machine, not haproxy. If only haproxy fails, the address does not move, unless a `track_script`
  checks haproxy. If the network between the two machines is cut, both take the address.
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
  - name: the load balancer that has the address loses power
    at: 1m
    run: fault crash lb-1
  - name: the second load balancer has the address now
    at: 1m30s
    run: ssh lb-2 ip -br address
  - name: the first load balancer is switched on again
    at: 2m
    run: fault start lb-1

expect:
  - name: lb-2 takes over
    eventually: '"lb" in machines["lb-2"].addresses'
    between: [1m2s, 1m4s]
  - name: until then the API cannot be reached
    finally: traffic["users"].longestOutage > duration("2s") && traffic["users"].longestOutage < duration("4s")
  - name: no node becomes NotReady
    always: nodes.all(n, nodes[n].ready == "True")
    steady: true
  - name: lb-1 takes the address back when it has booted
    eventually: '"lb" in machines["lb-1"].addresses'
    again: true
    between: [2m20s, 2m40s]

questions:
  - before: the load balancer that has the address loses power
    ask: Two load balancers share one address. The one that has it loses power. How long is the API unreachable?
    choices: [not at all, for about 3 seconds, for about 50 seconds, until somebody intervenes]
    answer: 2
    shown: until then the API cannot be reached
    at: 59s
    holds:
      - traffic["users"].longestOutage < duration("1s")
      - traffic["users"].longestOutage > duration("2s") && traffic["users"].longestOutage < duration("10s")
      - traffic["users"].longestOutage > duration("20s") && traffic["users"].up
      - '!traffic["users"].up'
    because: The second one takes the address when it has heard nothing for 3.6 s. The last announcement came up to a second before the power failed.
  - before: the first load balancer is switched on again
    ask: lb-2 has the address now, and everything works. What happens when lb-1 is back?
    choices:
      - nothing, lb-2 keeps the address
      - lb-1 takes the address back, and open connections continue
      - lb-1 takes the address back, and open connections break once more
    answer: 3
    shown: lb-1 takes the address back when it has booted
    at: 1m28s
    holds:
      - '"lb" in machines["lb-2"].addresses'
      - '"lb" in machines["lb-1"].addresses && "kubectl" in machines["admin"].processes'
      - '"lb" in machines["lb-1"].addresses && !("kubectl" in machines["admin"].processes)'
    because: lb-1 has the higher priority. It does not know the connections that lb-2 has accepted, and resets them.
