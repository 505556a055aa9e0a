ksim: 1
name: own-api-server
title: The API server on the active controller manager's node stops
level: advanced
claims: [C32, C33]
lesson: |
  `kubectl` and the workers reach the API through the load balancer, so they do not notice when one API server is lost.
  The other components on that machine do. With `kubeadm`, the controller manager and the scheduler only use their local
  API server, and since v1.33 so does the kubelet on that node.

  So the controller manager cannot renew its leader election Lease and gives up after 10 s, and another one takes over.
  The old one restarts and waits until its API server is back. The kubelet cannot send heartbeats, so the node becomes
  NotReady even though the machine is healthy.

  This is by design: it ensures that during an upgrade, no component talks to an API server older than itself.

  In real life, when a control plane node is NotReady, check its API server first: `crictl ps -a --name kube-apiserver`.
duration: 2m30s
try: [kubernetes=v1.30]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1

traffic:
  - {name: writes, api: write, every: 500ms}

files:
  admin:
    leader: |
      # prints the machine of the active instance: leader kube-scheduler
      kubectl get lease -n kube-system $1 -o jsonpath='{.spec.holderIdentity}' | cut -d_ -f1

steps:
  - name: the kubeconfig files on cp-1 show which component uses which API server
    at: 30s
    run: "ssh cp-1 'grep server: /etc/kubernetes/*.conf'"
  - name: the API server on the active controller manager's node stops
    at: 1m
    run: ssh $(bash leader kube-controller-manager) mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
  - name: that API server's node is NotReady
    at: 2m20s
    run: kubectl get nodes

expect:
  - name: users notice nothing
    always: traffic["writes"].failed == 0
    steady: true
  - name: another controller manager takes over
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m11s, 1m22s]
  - name: a node whose machine is healthy becomes NotReady
    eventually: nodes.exists(n, nodes[n].ready == "Unknown" && machines[n].up)
    between: [1m58s, 2m16s]

questions:
  - before: the API server on the active controller manager's node stops
    ask: One of three API servers stops. The active controller manager runs on the same machine. What does it do?
    choices: ["it switches to another API server", it gives up and another one takes over, it waits until its API server is back]
    answer: 2
    shown: another controller manager takes over
    at: 40s
    holds:
      - leaders("kube-controller-manager").exists(m, !api.ready[m])
      - leaders("kube-controller-manager").exists(m, api.ready[m])
      - leaders("kube-controller-manager").size() == 0
    because: It only uses its local API server, and cannot renew its Lease without it.
