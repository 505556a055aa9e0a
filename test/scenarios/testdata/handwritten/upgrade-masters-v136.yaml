ksim: 1
name: upgrade-masters-v136
title: Three masters go from v1.35 to v1.36 one after the other, and the API never goes away
claims: [C23]
cluster: {kubernetes: v1.35, controlPlanes: 3, workers: 2}
manifests: [dep.yaml]
traffic:
  - {name: reads, api: read, every: 500ms}
  - {name: writes, api: write, every: 500ms}
steps:
  - name: the plan
    on: cp-1
    run: |
      apt-mark hold kubeadm kubelet
      sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm='1.36.0-*' --allow-change-held-packages
      kubeadm upgrade plan
    output: 'kube-apiserver +cp-1 +v1\.35\.0 +v1\.36\.0'
  - name: the first master
    on: cp-1
    run: kubeadm upgrade apply -y v1.36.0
    output: 'Skipping the addon/kube-proxy phase. The addon is disabled'
  - name: the others
    after: 10s
    run: |
      for master in cp-2 cp-3; do
        ssh $master "sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node" || exit 1
        sleep 10
      done
    output: 'The control plane instance for this node was successfully upgraded!'
  - name: and their kubelets
    run: |
      for master in cp-1 cp-2 cp-3; do
        ssh $master "apt-get install -y --allow-change-held-packages kubelet=1.36.0-1.1; systemctl restart kubelet"
      done
      sleep 10
      kubectl get nodes --no-headers | grep -c v1.36.0
    output: ^3$
expect:
  - name: users of the API hardly notice
    finally: traffic["reads"].longestOutage < duration("12s") && traffic["writes"].longestOutage < duration("12s")
  - name: etcd keeps its quorum
    always: etcd.quorum || etcd.leader == ""
  - name: no pod is moved, though kubelets that stay with a server without its etcd may count as lost for a while
    always: podsOf("dep").size() == 3 && podsOf("dep").terminating().size() == 0
