ksim: 1
name: any-api-server
title: keepalived's check script can reach any API server, so it fails on all nodes or on none
level: advanced
lesson: |
  The script in the kubeadm guide is called `check_apiserver.sh`, but it does not check its own node's API server. It
  sends a request to the local haproxy, which forwards it to **any** healthy API server. So the virtual IP stays on a
  node whose own API server is down. That is correct, because haproxy on that node still serves all clients.

  When etcd loses its quorum, no API server is healthy. haproxy then closes every connection, and the script fails on
  all nodes. Every priority drops by 2, so their order is unchanged and the virtual IP stays where it is. keepalived
  logs `failed` on every node, but neither keepalived nor haproxy is the problem: look at etcd.

  Unlike kube-vip, keepalived does not need the cluster to keep the virtual IP. Compare `ksim run kube-vip-no-majority`.
duration: 2m
try: [etcd=5]

cluster:
  topology: external
  controlPlanes: 3
  etcd: 3
  workers: 2
  loadBalancer: {kind: keepalived}

traffic:
  - {name: users, api: read, every: 500ms, timeout: 2s}

steps:
  - name: the API server stops on the node with the virtual IP
    at: 10s
    run: ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root
  - name: the script still succeeds there
    at: 50s
    run: ssh cp-1 /etc/keepalived/check_apiserver.sh && echo succeeds
  - name: two of three etcd servers lose power
    at: 1m
    run: fault crash etcd-1 etcd-2
  - name: the script has failed on every node
    at: 1m50s
    run: for m in cp-1 cp-2 cp-3; do ssh $m journalctl -u keepalived | grep 'effective priority' | tail -n 1; done
    output: (?s)from 101 to 99.*from 100 to 98.*from 100 to 98

expect:
  - name: the virtual IP stays on the node without an API server
    always: '"lb" in machines["cp-1"].addresses'
    between: [0s, 1m]
    steady: true
  - name: users are served through that node
    at: 55s
    that: traffic["users"].up && !("kube-apiserver" in machines["cp-1"].processes)
  - name: without a quorum, that node keeps the virtual IP but serves no requests
    finally: '"lb" in machines["cp-1"].addresses && !traffic["users"].up'

questions:
  - before: the API server stops on the node with the virtual IP
    ask: keepalived on cp-1 runs check_apiserver.sh every 3 seconds. The API server on cp-1 stops. What happens?
    choices:
      - the virtual IP moves to another node
      - the virtual IP stays, and the API works
      - the virtual IP stays, and the API is unreachable
    answer: 2
    shown: users are served through that node
    at: 45s
    holds:
      - '!("lb" in machines["cp-1"].addresses)'
      - '"lb" in machines["cp-1"].addresses && traffic["users"].up'
      - '"lb" in machines["cp-1"].addresses && !traffic["users"].up'
    because: The script's request goes to haproxy, which forwards it like any other to one of the two remaining API servers.
