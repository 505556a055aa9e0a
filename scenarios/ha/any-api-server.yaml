ksim: 1
name: any-api-server
title: keepalived's check script asks any API server, so it fails on no node or on all of them
level: advanced
lesson: |
  The script of kubeadm's guide is called `check_apiserver.sh`, but it does not check the API server of its own node. It
  asks the local haproxy, and haproxy asks **any** API server that is healthy. So the address stays on a node whose own API
  server is gone. That is right, because haproxy there still serves all clients.

  Without a majority of etcd, no API server is healthy. haproxy then closes every connection, and the script fails on all
  nodes. All priorities fall by 2, so their order is the same as before, and the address stays where it is. The log of
  keepalived says `failed` on each node, but neither keepalived nor haproxy is the problem: look at etcd.

  Unlike kube-vip, keepalived keeps the address without the cluster's help: compare `ksim run kube-vip-no-majority`.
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
  - name: the API server stops on the node that has the address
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
  - name: the address stays on the node without an API server
    always: '"lb" in machines["cp-1"].addresses'
    between: [0s, 1m]
    steady: true
  - name: users are served through that node
    at: 55s
    that: traffic["users"].up && !("kube-apiserver" in machines["cp-1"].processes)
  - name: without a majority that node has the address, and serves nobody
    finally: '"lb" in machines["cp-1"].addresses && !traffic["users"].up'

questions:
  - before: the API server stops on the node that has the address
    ask: keepalived on cp-1 runs check_apiserver.sh every 3 seconds. The API server of cp-1 stops. What happens?
    choices:
      - the address moves to another node
      - the address stays, and the API works
      - the address stays, and the API is unreachable
    answer: 2
    shown: users are served through that node
    at: 45s
    holds:
      - '!("lb" in machines["cp-1"].addresses)'
      - '"lb" in machines["cp-1"].addresses && traffic["users"].up'
      - '"lb" in machines["cp-1"].addresses && !traffic["users"].up'
    because: The script asks haproxy, and haproxy sends its request, like all others, to one of the two remaining API servers.
