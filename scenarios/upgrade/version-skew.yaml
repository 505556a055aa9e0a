ksim: 1
name: version-skew
title: The kubelets in a cluster run different versions
level: intermediate
claims: [C12]
lesson: |
  During an upgrade, components from different releases run together. Kubernetes supports this within the limits of its
  version skew policy. Counted in minor releases:

  - nothing is newer than the API server, except kubectl;
  - the controller manager and the scheduler may be one older;
  - the kubelet and kube-proxy may be three older (two before v1.28);
  - kubectl may be one older or newer.

  So the API server is upgraded first, and the kubelets last.

  Nothing enforces these limits while the cluster runs. A node whose kubelet is too new is Ready, and may fail later in
  odd ways. `kubectl version` warns only about kubectl. `kubeadm upgrade` refuses when a kubelet would become too old.

  In real life: look at the VERSION column of `kubectl get nodes` before each upgrade.

cluster:
  kubernetes: v1.35
  topology: single
  controlPlanes: 1
  workers: 2

steps:
  - name: worker-1 gets a kubelet newer than the API server
    at: 20s
    on: worker-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubelet=1.36.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: worker-2 gets a kubelet that is three releases older
    after: 0s
    on: worker-2
    run: |
      sed -i s/v1.35/v1.32/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y --allow-downgrades kubelet=1.32.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: both nodes are Ready
    at: 1m
    on: admin
    run: kubectl get nodes
  - name: an old kubectl warns about version skew
    after: 5s
    run: |
      sed -i s/v1.35/v1.33/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y --allow-downgrades kubectl=1.33.0-1.1 > /dev/null
      kubectl version
    output: exceeds the supported minor version skew
  - name: the upgrade is refused because of worker-2
    at: 1m30s
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 > /dev/null
    exit: 1
    output: There are kubelets in this cluster that are too old
  - name: worker-2 gets a v1.35 kubelet
    at: 2m
    on: worker-2
    run: |
      sed -i s/v1.32/v1.35/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubelet=1.35.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: now the upgrade succeeds
    after: 15s
    on: cp-1
    run: kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
  - name: the nodes at the end
    after: 10s
    on: admin
    run: kubectl get nodes

expect:
  - name: the node whose kubelet is too new is Ready
    at: 1m20s
    that: nodes["worker-1"].ready == "True" && nodes["worker-1"].status.nodeInfo.kubeletVersion == "v1.36.0"
  - name: the node that is three releases behind is Ready too
    at: 1m20s
    that: nodes["worker-2"].ready == "True" && nodes["worker-2"].status.nodeInfo.kubeletVersion == "v1.32.0"
  - name: for a while the API server is newer than the controller manager
    eventually: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.36.0")) && pods.exists(p, p.spec.containers[0].image.endsWith("kube-controller-manager:v1.35.0"))
    between: [4m, 5m]
  - name: in the end the control plane is v1.36 and worker-2 one behind
    finally: pods.exists(p, p.spec.containers[0].image.endsWith("kube-scheduler:v1.36.0")) && nodes["worker-2"].status.nodeInfo.kubeletVersion == "v1.35.0"

questions:
  - before: worker-1 gets a kubelet newer than the API server
    ask: A kubelet must never be newer than the API server. Somebody upgrades worker-1 too early. What happens to the node?
    choices: [it cannot register, it becomes NotReady, it stays Ready]
    answer: 3
    shown: the node whose kubelet is too new is Ready
    at: 1m
    holds:
      - '!("worker-1" in nodes)'
      - nodes["worker-1"].ready != "True"
      - nodes["worker-1"].ready == "True"
    because: No component compares these versions. The policy says what is supported, but nothing enforces it.

stage:
  steps:
    - {step: do/the-upgrade-is-refused-because-of-worker-2, lesson: true}
    - {step: do/worker-2-gets-a-v1-35-kubelet, lesson: true}
    - {step: do/now-the-upgrade-succeeds, lesson: true}
    - {step: event/versionskew, lesson: false}
    - {step: event/versionskew/2, lesson: false}
    - {step: do/an-old-kubectl-warns-about-version-skew, lesson: false}
