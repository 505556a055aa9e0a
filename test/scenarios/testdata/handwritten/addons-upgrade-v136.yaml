ksim: 1
name: addons-upgrade-v136
title: CoreDNS and kube-proxy are upgraded with the last master, pod by pod, and names resolve all the time
claims: [C12, C13]
cluster: {kubernetes: v1.35, controlPlanes: 2, workers: 2}
traffic:
  - {name: dns, service: "kube-system/kube-dns:dns-tcp", every: 100ms}
steps:
  - name: the add-ons are installed
    on: cp-1
    run: kubeadm init phase addon all --control-plane-endpoint lb-1:6443
    output: 'essential addon: CoreDNS\n.*essential addon: kube-proxy'
  - name: the plan tells what is deployed
    after: 30s
    on: cp-1
    run: |
      sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade plan
    output: 'kube-proxy +1\.35\.0 +v1\.36\.0\nCoreDNS +v1\.13\.1 +v1\.14\.2'
  - name: with the first master they stay as they are
    on: cp-1
    run: kubeadm upgrade apply -y v1.36.0
    output: 'Skipping upgrade of addons because control plane instances \[cp-2\] have not been upgraded'
  - name: with the last they are upgraded
    after: 10s
    on: cp-2
    run: |
      sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade node
    output: 'essential addon: CoreDNS\n.*essential addon: kube-proxy'
  - name: and roll
    run: |
      kubectl -n kube-system rollout status deployment/coredns
      kubectl -n kube-system rollout status daemonset/kube-proxy
    output: 'daemon set "kube-proxy" successfully rolled out'
expect:
  - name: every node has its kube-proxy of the new release
    finally: |
      podsOf("kube-system/kube-proxy").ready().size() == 4 &&
      podsOf("kube-system/kube-proxy").all(p, p.spec.containers[0].image == "registry.k8s.io/kube-proxy:v1.36.0")
  - name: one node after the other is without
    always: podsOf("kube-system/kube-proxy").ready().size() >= 3
    between: [20s, 6m]
  - name: CoreDNS is the one of the new release
    finally: |
      podsOf("kube-system/coredns").ready().size() == 2 &&
      podsOf("kube-system/coredns").all(p, p.spec.containers[0].image.endsWith("/coredns:v1.14.2"))
  - name: nobody is without DNS
    always: traffic["dns"].up
    between: [20s, 6m]
