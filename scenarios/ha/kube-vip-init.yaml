ksim: 1
name: kube-vip-init
title: kubeadm init waits for kube-vip's address, and kube-vip waits for kubeadm init
level: advanced
lesson: |
  kubeadm talks to the new cluster through the shared address. kube-vip takes that address when it holds its Lease, and
  it asks for the Lease with `admin.conf`.

  Since v1.29, `admin.conf` has no rights of its own. `kubeadm init` grants them with a ClusterRoleBinding, which it
  creates through the shared address. **So each waits for the other**, and `kubeadm init` gives up after four minutes,
  although the API server runs. Only kube-vip's log shows the reason.

  Give kube-vip `super-admin.conf` on the first node until `kubeadm init` is done, and then change it back: that file
  bypasses all authorization. Nodes that join later need no such step.
duration: 8m
try: [kubernetes=v1.28]

cluster:
  kubernetes: v1.31
  controlPlanes: 1
  workers: 0
  loadBalancer: {kind: kube-vip}

steps:
  - name: the node is reset, and keeps only kube-vip's manifest
    at: 10s
    on: cp-1
    run: |
      cp /etc/kubernetes/manifests/kube-vip.yaml /root
      kubeadm reset --force >/dev/null
      ip address del 10.0.0.10/32 dev eth0
      cp /root/kube-vip.yaml /etc/kubernetes/manifests
  - name: kubeadm init, and kube-vip has admin.conf
    at: 1m
    on: cp-1
    run: kubeadm init --control-plane-endpoint lb:6443 2>&1 | tail -n 3
    output: couldn't initialize|timed out
  - name: kube-vip's log says why it has no address
    on: cp-1
    run: crictl logs $(crictl ps -q --name kube-vip) 2>&1 | tail -n 1
    output: User .+kubernetes-admin.+ cannot get resource .+leases
  - name: once more, and kube-vip has super-admin.conf
    at: 6m
    on: cp-1
    run: |
      kubeadm reset --force >/dev/null
      sed 's|path: /etc/kubernetes/admin.conf|path: /etc/kubernetes/super-admin.conf|' /root/kube-vip.yaml \
        >/etc/kubernetes/manifests/kube-vip.yaml
      kubeadm init --control-plane-endpoint lb:6443 | grep successfully
    output: initialized successfully

expect:
  - name: the API server runs, but nobody has the address
    at: 5m
    that: 'api.ready["cp-1"] && !("lb" in machines["cp-1"].addresses)'
  - name: with super-admin.conf the new cluster has its address
    eventually: '"lb" in machines["cp-1"].addresses && api.ready["cp-1"]'
    again: true

questions:
  - before: kubeadm init, and kube-vip has admin.conf
    ask: This kube-vip manifest has worked in the running cluster. What happens if you use it while kubeadm init creates a new cluster?
    choices: [kube-vip takes the address as soon as the API server runs, "the API server runs, but kube-vip never takes the address"]
    answer: 2
    shown: the API server runs, but nobody has the address
    at: 4m
    holds:
      - '"lb" in machines["cp-1"].addresses'
      - 'api.ready["cp-1"] && !("lb" in machines["cp-1"].addresses)'
    because: admin.conf may not read the Lease before kubeadm has granted it rights, and kubeadm needs the address for that.
