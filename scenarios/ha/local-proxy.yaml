ksim: 1
name: local-proxy
title: Each node has its own proxy, and the first control plane node dies
level: intermediate
lesson: |
  By default, kubespray does not install a load balancer. Instead, each worker runs nginx at `127.0.0.1:6443`, and its
  kubelet and kube-proxy connect to that. k3s and RKE2 do the same inside their agent. So the nodes do not depend on any
  single machine to reach the API. nginx has no health checks: it waits 1 s for a dead server, tries the next one, and
  skips the dead one for 10 s.

  But these proxies only serve the nodes. **Users and pipelines outside the cluster have the first control plane node in
  their kubeconfig.** When that node dies, the cluster is healthy, yet nobody can deploy anything.

  In real life, check the `server:` line in your own kubeconfig and in those of your pipelines. Point them at a load
  balancer or a DNS name with several addresses, or at least document how to switch them to another node.
duration: 2m
try: [fail_timeout=60s]

cluster: {controlPlanes: 3, workers: 2, loadBalancer: {kind: per-node}}

traffic:
  - {name: outside, api: read, timeout: 3s}
  - {name: inside, api: read, timeout: 3s, from: worker-1}

steps:
  - name: a worker uses its local proxy, and the administrator uses cp-1
    at: 10s
    run: |
      ssh worker-1 grep server: /etc/kubernetes/kubelet.conf
      grep server: ~/.kube/config
    output: (?s)127\.0\.0\.1:6443.*cp-1:6443
  - name: cp-1 loses power
    at: 20s
    run: fault crash cp-1
  - name: kubectl gets no response
    at: 40s
    run: kubectl get nodes --request-timeout 5s
    exit: 1
  - name: the administrator switches to another control plane node
    at: 1m40s
    run: |
      sed -i s/cp-1:6443/cp-2:6443/ ~/.kube/config
      kubectl get nodes

expect:
  - name: the API is unreachable from outside
    always: '!traffic["outside"].up'
    between: [25s, 2m]
  - name: the worker's requests succeed
    finally: traffic["inside"].up && traffic["inside"].failed < 5
    steady: true

questions:
  - before: cp-1 loses power
    ask: Each worker reaches the three API servers through its own nginx. cp-1 loses power. Who can use the API a minute later?
    choices: [everybody, "the workers, but not the administrator", nobody]
    answer: 2
    shown: the API is unreachable from outside
    at: 1m
    holds:
      - traffic["outside"].up
      - traffic["inside"].up && !traffic["outside"].up
      - '!traffic["inside"].up'
    because: The proxies only listen on 127.0.0.1 on each worker. The administrator's kubeconfig points to cp-1.
