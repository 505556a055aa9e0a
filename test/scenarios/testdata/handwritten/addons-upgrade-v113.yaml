ksim: 1
name: addons-upgrade-v113
title: With the add-ons on every node an upgrade brings them along, and drain has to be told of them
claims: [C12, C13]
cluster: {kubernetes: v1.12, controlPlanes: 1, workers: 2}
manifests: [dep.yaml]
steps:
  - name: the add-ons are installed
    on: cp-1
    run: kubeadm alpha phase addon all
    output: 'essential addon: CoreDNS\n.*essential addon: kube-proxy'
  - name: the master is upgraded, and they with it
    after: 30s
    on: cp-1
    run: |
      apt-get upgrade -y kubeadm=1.13.0 > /dev/null
      kubeadm upgrade apply -y v1.13.0
    output: 'essential addon: CoreDNS\n.*essential addon: kube-proxy(.|\n)*SUCCESS!'
  - name: a worker cannot be drained just so
    after: 30s
    run: kubectl drain worker-1
    exit: 1
    output: 'DaemonSet-managed'
  - name: its pods go, kube-proxy stays
    run: kubectl drain worker-1 --ignore-daemonsets
    output: 'worker-1 (drained|evicted)'
expect:
  - name: kube-proxy is of the new release, also where the kubelet is not
    finally: |
      podsOf("kube-system/kube-proxy").ready().size() == 3 && nodes["worker-1"].status.nodeInfo.kubeletVersion == "v1.12.0" &&
      podsOf("kube-system/kube-proxy").all(p, p.spec.containers[0].image == "k8s.gcr.io/kube-proxy:v1.13.0")
  - name: only kube-proxy is left on the worker
    finally: pods.on("worker-1").size() == 1
  - name: CoreDNS has come back elsewhere
    finally: |
      podsOf("kube-system/coredns").ready().size() == 2 &&
      podsOf("kube-system/coredns").all(p, p.spec.containers[0].image == "k8s.gcr.io/coredns:1.2.6")
