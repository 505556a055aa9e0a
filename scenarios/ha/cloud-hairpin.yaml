ksim: 1
name: cloud-hairpin
title: A control plane node connects to its own load balancer
level: advanced
lesson: |
  When a load balancer sends a connection back to the machine it came from, that is called a **hairpin**. Azure's
  internal load balancer does not support this, and neither does AWS's if it preserves the client IP: the response
  bypasses the load balancer, so the client does not recognise it. With three control plane nodes, a third of their own
  connections time out. With one node, all of them do, which is why `kubeadm init` hangs. Other clients are not
  affected.

  Google's internal load balancer does the opposite (`hairpin: itself`): a node that connects to it always reaches its
  own API server, even if that server is down.

  In real life, have control plane nodes talk to their local API server, as this scenario does with `/etc/hosts`. Recent
  kubeadm releases do this for the kubelet, the scheduler and the controller manager, but not for kubectl or kube-proxy.
  On AWS, you can also turn off client IP preservation (`hairpin: works`).
duration: 1m40s
try: [hairpin=works]

cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: azure}}

traffic:
  - {name: from-cp-1, api: read, every: 500ms, timeout: 400ms, from: cp-1}
  - {name: from-worker-1, api: read, every: 500ms, timeout: 400ms, from: worker-1}

steps:
  - name: nothing is broken, and all API servers are ready
    at: 1s
    run: kubectl get nodes
  - name: cp-1 is pointed at its own API server
    at: 1m
    on: cp-1
    run: echo '127.0.0.1 lb' >> /etc/hosts

expect:
  - name: a third of the requests from cp-1 fail
    at: 1m
    that: traffic["from-cp-1"].failed > 20 && traffic["from-cp-1"].failed < 60
    steady: true
  - name: no request from the worker fails
    finally: traffic["from-worker-1"].failed == 0
    steady: true
  - name: with its own API server, all requests from cp-1 succeed
    always: traffic["from-cp-1"].up
    between: [1m3s, 1m40s]

questions:
  - before: nothing is broken, and all API servers are ready
    ask: >-
      Three healthy API servers are behind Azure's internal load balancer. A program on cp-1 connects to that load
      balancer. How many of its connections fail?
    choices: [none, a third, all]
    answer: 2
    shown: a third of the requests from cp-1 fail
    at: 55s
    holds:
      - traffic["from-cp-1"].failed == 0
      - traffic["from-cp-1"].failed > 0 && traffic["from-cp-1"].ok > 0
      - traffic["from-cp-1"].ok == 0
    because: The load balancer sends a third of them back to cp-1, and those never get a response.
