ksim: 1
name: active-active
title: Two of three API servers are stopped for maintenance
level: beginner
claims: [C32]
lesson: |
  An API server is stateless: the cluster's state is in etcd. So all API servers can serve requests at the same time,
  which is called active-active. A load balancer spreads connections across them. `kubectl` and the kubelets only know
  the load balancer's address.

  A stopped API server refuses connections, and the load balancer immediately tries the next one. It also checks each
  server's health every 2 s, and stops sending it requests after three failed checks. Users notice nothing.

  In real life, have the load balancer check `/readyz`. Pass its address to `kubeadm init` from the start
  (`--control-plane-endpoint`), because it is written into the certificates and every kubeconfig.
duration: 3m

cluster:
  kubernetes: v1.36
  install: systemd
  topology: external
  controlPlanes: 3
  etcd: 3
  workers: 1

traffic:
  - {name: writes, api: write, every: 200ms}

steps:
  - name: each API server responds directly
    at: 30s
    run: |
      for m in cp-1 cp-2 cp-3; do
        kubectl --server https://$m:6443 get nodes --no-headers
      done
    output: (worker-1 +Ready.*\n?){3}
  - name: cp-1 is stopped for maintenance
    at: 1m
    run: ssh cp-1 systemctl stop --no-block kube-apiserver kube-controller-manager kube-scheduler
  - name: cp-2 is stopped too
    at: 1m30s
    run: ssh cp-2 systemctl stop --no-block kube-apiserver kube-controller-manager kube-scheduler
  - name: kubectl still works
    at: 2m
    run: kubectl get nodes

expect:
  - name: all three API servers are ready at the same time
    always: api.ready.all(m, api.ready[m])
    between: [0s, 1m]
    steady: true
  - name: then only one is left
    always: api.ready.filter(m, api.ready[m]) == ["cp-3"]
    between: [1m31s, 3m]
  - name: at most one request fails
    finally: traffic["writes"].failed <= 1 && traffic["writes"].longestOutage < duration("1s")
    steady: true

questions:
  - before: cp-1 is stopped for maintenance
    ask: One of three API servers is stopped. How many user requests fail?
    choices: [one at most, "a third, until the load balancer notices", "all of them, for a few seconds"]
    answer: 1
    shown: at most one request fails
    at: 30s
    holds:
      - traffic["writes"].failed <= 1
      - traffic["writes"].failed > 1
      - traffic["writes"].longestOutage > duration("2s")
    because: A stopped server refuses the connection immediately, so the load balancer retries the same request on the next one.
