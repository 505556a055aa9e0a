ksim: 1
name: cloud-hairpin
title: A control plane node calls the load balancer that it stands behind
level: advanced
lesson: |
  An internal load balancer of Azure, and one of AWS that keeps the client's address, cannot send a connection back to
  the machine that it came from: the answer does not pass the load balancer, and the client does not recognise it. This
  is called a **hairpin**. With three control plane nodes, a third of their own connections time out. With one node all
  of them do, which is why `kubeadm init` hangs behind such a load balancer. Nobody else notices anything.

  Google's internal load balancer has the opposite habit (`hairpin: itself`): a node that calls it always reaches its own
  API server, even if that is down.

  In real life, let control plane nodes talk to their own API server, as this scenario does with `/etc/hosts`. Recent
  releases of kubeadm do so for the kubelet, the scheduler and the controller manager, but not for kubectl and
  kube-proxy. At AWS you can also turn off the preservation of client addresses (`hairpin: works`).
duration: 1m40s

cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: azure}}

traffic:
  - {name: from-cp-1, api: read, every: 500ms, timeout: 400ms, from: cp-1}
  - {name: from-worker-1, api: read, every: 500ms, timeout: 400ms, from: worker-1}

steps:
  - name: nothing is broken, and all API servers are ready
    at: 1s
    run: kubectl get nodes
  - name: cp-1 is told that the name of the API means itself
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
    ask: Three healthy API servers stand behind an internal load balancer of Azure. A program on cp-1 calls that load balancer. How many of its connections fail?
    choices: [none, a third, all]
    answer: 2
    shown: a third of the requests from cp-1 fail
    at: 55s
    holds:
      - traffic["from-cp-1"].failed == 0
      - traffic["from-cp-1"].failed > 0 && traffic["from-cp-1"].ok > 0
      - traffic["from-cp-1"].ok == 0
    because: The load balancer sends a third of them back to cp-1, and these never get an answer.
