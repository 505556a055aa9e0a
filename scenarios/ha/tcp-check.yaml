ksim: 1
name: tcp-check
title: etcd stops on one control plane node, and the load balancer checks only the port
level: intermediate
claims: [C32, C36]
lesson: |
  An API server without etcd is useless, but its port stays open. A load balancer with a plain TCP check only tests
  whether it can connect. It sees three healthy servers, and sends every third request to the broken one, where it
  hangs.

  An API server's `/readyz` endpoint reports whether it can serve requests. If the load balancer checks this endpoint,
  it stops using a broken server after three failed checks. Existing connections to that server stay open, so a kubelet
  may lose contact for a minute, and its node then becomes NotReady.

  In real life, review your load balancer's health check. In haproxy, it should be `option httpchk GET /readyz` with
  `check-ssl verify none`. For a cloud load balancer, choose HTTPS and the path `/readyz`.
duration: 3m
try: [loadBalancer.check=/readyz]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1
  loadBalancer: {check: tcp}

traffic:
  - {name: writes, api: write, every: 500ms, timeout: 2s}

steps:
  - name: etcd stops on cp-1
    at: 30s
    run: ssh cp-1 mv /etc/kubernetes/manifests/etcd.yaml /root/
  - name: the load balancer notices nothing, because the port is open
    at: 1m
    run: ssh lb-1 grep -A 5 '^backend' /etc/haproxy/haproxy.cfg
  - name: the load balancer is configured to check /readyz
    at: 2m
    on: lb-1
    run: |
      sed -i 's/ check$/ check check-ssl verify none/' /etc/haproxy/haproxy.cfg
      sed -i 's/^backend.*/&\n    option httpchk GET \/readyz/' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy

expect:
  - name: with a TCP check, a third of the requests fail
    at: 2m
    that: traffic["writes"].failed > 50 && traffic["writes"].failed < 70
  - name: with a /readyz check, they succeed again
    always: traffic["writes"].up
    between: [2m30s, 3m]
    steady: true
  - name: the API server on cp-1 is not ready
    always: '!api.ready["cp-1"]'
    between: [45s, 3m]

questions:
  - before: etcd stops on cp-1
    ask: >-
      etcd stops on one of three control plane nodes, so that node's API server cannot serve requests. The load balancer
      only checks whether the port is open. What do clients of the API, such as kubectl, notice?
    choices: [nothing, a third of their requests fail for a few seconds, a third of their requests fail until somebody intervenes]
    answer: 3
    shown: with a TCP check, a third of the requests fail
    at: 1m20s
    holds:
      - traffic["writes"].failed == 0
      - traffic["writes"].failed > 0 && traffic["writes"].failed < 20
      - traffic["writes"].failed >= 20
    because: The API server's port is still open, so the load balancer keeps sending every third request there.
