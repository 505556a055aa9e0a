ksim: 1
name: course-upgrade
title: "v1.12 is upgraded to v1.13 with commands from old course notes"
level: intermediate
claims: [C16, C18, C22]
lesson: |
  The order in these notes is still right: kubeadm, then the control plane, then its kubelet, and then one worker at a
  time. Three of the commands need changes, even on v1.12:

  1. The real apt needs the full package version: `1.13.0-00`, not `1.13.0`.
  2. Use `apt-get install`. `apt-get upgrade` also upgrades every other package that is not on hold.
  3. `kubectl drain` needs `--ignore-daemonsets`, because kube-proxy is a DaemonSet.

  Today, `kubeadm upgrade node` replaces `kubeadm upgrade node config --kubelet-version`, and each minor release has its
  own package repository. `ksim run workers-one-by-one` shows the current commands.
duration: 9m

cluster:
  kubernetes: v1.12
  topology: single
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
        spec:
          containers:
            - name: shop
              image: nginx:1.15
              ports: [{containerPort: 80}]

steps:
  - name: kubeadm is requested as in the notes
    at: 20s
    on: cp-1
    run: apt-get upgrade -y kubeadm=1.13.0 > /dev/null
    output: a real apt would refuse this
  - name: the control plane is upgraded
    on: cp-1
    run: kubeadm upgrade apply --yes v1.13.0 | grep SUCCESS
  - name: the nodes are listed
    at: 5m
    on: admin
    run: kubectl get nodes
  - name: the kubelet of cp-1 is upgraded
    after: 10s
    on: cp-1
    run: |
      apt-get install -y kubelet=1.13.0-00 > /dev/null
      systemctl restart kubelet
  - name: worker-1 is drained
    after: 10s
    on: admin
    run: kubectl drain worker-1 --ignore-daemonsets
  - name: worker-1 is upgraded
    on: worker-1
    run: |
      apt-get install -y kubeadm=1.13.0-00 > /dev/null
      apt-get install -y kubelet=1.13.0-00 > /dev/null
      kubeadm upgrade node config --kubelet-version 1.13.0
      systemctl restart kubelet
  - name: worker-1 is uncordoned
    after: 15s
    on: admin
    run: kubectl uncordon worker-1
  - name: the same is done for worker-2
    after: 15s
    run: |
      kubectl drain worker-2 --ignore-daemonsets > /dev/null
      ssh worker-2 "apt-get install -y kubeadm=1.13.0-00 kubelet=1.13.0-00" > /dev/null
      ssh worker-2 "kubeadm upgrade node config --kubelet-version 1.13.0 && systemctl restart kubelet" > /dev/null
      sleep 15
      kubectl uncordon worker-2
  - name: the nodes are listed again
    after: 15s
    run: kubectl get nodes

expect:
  - name: after kubeadm upgrade apply the API server is v1.13, and all nodes still show v1.12
    at: 5m
    that: machines["cp-1"].releases["kube-apiserver"] == "v1.13.0" && nodes.all(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.12.0")
  - name: in the end all nodes are Ready with v1.13, and the shop runs
    finally: nodes.all(n, nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.13.0") && podsOf("shop").ready().size() == 2

questions:
  - before: the nodes are listed
    ask: kubeadm upgrade apply v1.13.0 has succeeded. Which nodes does kubectl get nodes show with v1.13.0?
    choices: [all, only the control plane node, none]
    answer: 3
    shown: after kubeadm upgrade apply the API server is v1.13, and all nodes still show v1.12
    at: 0s
    holds:
      - nodes.all(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.13.0")
      - nodes.filter(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.13.0") == ["cp-1"]
      - nodes.all(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.12.0")
    because: The VERSION column shows each node's kubelet version, and kubeadm does not upgrade kubelets.
