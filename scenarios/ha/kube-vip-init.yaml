ksim: 1
name: kube-vip-init
title: kubeadm init waits for kube-vip's virtual IP, and kube-vip waits for kubeadm init
level: advanced
lesson: |
  kubeadm talks to the new cluster through the virtual IP. kube-vip only takes that address once it holds its Lease, and
  it uses `admin.conf` to acquire the Lease.

  Since v1.29, `admin.conf` has no built-in permissions. `kubeadm init` grants them with a ClusterRoleBinding, which it
  creates through the virtual IP. **So each waits for the other**, and `kubeadm init` times out after four minutes, even
  though the API server is running. Only kube-vip's log shows why.

  On the first node, have kube-vip use `super-admin.conf` until `kubeadm init` has finished. Then switch back, because
  that file bypasses all authorization. Nodes that join later do not need this step.
duration: 8m
try: [kubernetes=v1.28]

cluster:
  kubernetes: v1.31
  controlPlanes: 1
  workers: 0
  loadBalancer: {kind: kube-vip}

steps:
  - name: the node is reset, keeping only the kube-vip manifest
    at: 10s
    on: cp-1
    run: |
      cp /etc/kubernetes/manifests/kube-vip.yaml /root
      kubeadm reset --force >/dev/null
      ip address del 10.0.0.10/32 dev eth0
      cp /root/kube-vip.yaml /etc/kubernetes/manifests
  - name: kubeadm init runs while kube-vip uses admin.conf
    at: 1m
    on: cp-1
    run: kubeadm init --control-plane-endpoint lb:6443 2>&1 | tail -n 3
    output: couldn't initialize|timed out
  - name: kube-vip's log shows why it has no address
    on: cp-1
    run: crictl logs $(crictl ps -q --name kube-vip) 2>&1 | tail -n 1
    output: User .+kubernetes-admin.+ cannot get resource .+leases
  - name: kubeadm init runs again while kube-vip uses super-admin.conf
    at: 6m
    on: cp-1
    run: |
      kubeadm reset --force >/dev/null
      sed 's|path: /etc/kubernetes/admin.conf|path: /etc/kubernetes/super-admin.conf|' /root/kube-vip.yaml \
        >/etc/kubernetes/manifests/kube-vip.yaml
      kubeadm init --control-plane-endpoint lb:6443 | grep successfully
    output: initialized successfully

expect:
  - name: the API server is running, but nobody has the address
    at: 5m
    that: 'api.ready["cp-1"] && !("lb" in machines["cp-1"].addresses)'
  - name: with super-admin.conf, the new cluster gets its virtual IP
    eventually: '"lb" in machines["cp-1"].addresses && api.ready["cp-1"]'
    again: true

questions:
  - before: kubeadm init runs while kube-vip uses admin.conf
    ask: This kube-vip manifest worked in the running cluster. What happens if you use it while kubeadm init creates a new cluster?
    choices:
      - kube-vip takes the virtual IP as soon as the API server is up
      - the API server is up, but kube-vip never takes the virtual IP
    answer: 2
    shown: the API server is running, but nobody has the address
    at: 4m
    holds:
      - '"lb" in machines["cp-1"].addresses'
      - 'api.ready["cp-1"] && !("lb" in machines["cp-1"].addresses)'
    because: admin.conf cannot read the Lease until kubeadm grants it permission, and kubeadm needs the virtual IP to do that.
