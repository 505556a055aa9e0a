ksim: 1
name: one-minor-at-a-time
title: "From v1.34 to v1.36: can an upgrade skip a release?"
level: beginner
claims: [C15, C16]
lesson: |
  A version such as v1.34.0 has three parts: major, minor and patch. An upgrade goes from one minor release to the next,
  and never skips one. Only such upgrades are tested: the format of stored objects, API versions, and flags.

  kubeadm enforces this. Each kubeadm installs its own release, and upgrades only clusters that are at most one release
  behind. So upgrade kubeadm itself first, and also one release at a time: install kubeadm v1.35, upgrade to v1.35,
  install kubeadm v1.36, upgrade to v1.36.

  A refused upgrade changes nothing, because kubeadm checks before it begins.

  In real life: `apt-mark hold kubeadm kubelet kubectl` prevents `apt-get upgrade` from installing a release that you did not
  choose.

cluster:
  kubernetes: v1.34
  topology: single
  controlPlanes: 1
  workers: 1

steps:
  - name: the old kubeadm cannot install a newer release
    at: 20s
    on: cp-1
    run: kubeadm upgrade apply --yes v1.35.0 > /dev/null
    exit: 1
    output: at least one minor release higher than the kubeadm minor release
  - name: the newest kubeadm refuses this old cluster
    at: 40s
    on: cp-1
    run: |
      sed -i s/v1.34/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 > /dev/null
    exit: 1
    output: only supports deploying clusters with the control plane version >= 1.35.0
  - name: kubeadm v1.35 upgrades to v1.35
    at: 1m
    on: cp-1
    run: |
      sed -i s/v1.36/v1.35/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y --allow-downgrades kubeadm=1.35.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.35.0 | grep SUCCESS
  - name: kubeadm v1.36 upgrades to v1.36
    at: 6m
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS

expect:
  - name: the refused upgrades have changed nothing
    at: 1m
    that: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.34.0"))
    steady: true
  - name: first the cluster is v1.35
    at: 6m
    that: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.35.0"))
  - name: then it is v1.36
    finally: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.36.0"))

questions:
  - before: the newest kubeadm refuses this old cluster
    ask: The cluster runs v1.34. You install kubeadm v1.36 and tell it to upgrade. What does it do?
    choices: [it upgrades to v1.36, "it upgrades to v1.35 first, then to v1.36", it refuses and changes nothing]
    answer: 3
    shown: the refused upgrades have changed nothing
    at: 19s
    holds:
      - '"kubeadm" in machines["cp-1"].processes'
      - '"kubeadm" in machines["cp-1"].processes'
      - '!("kubeadm" in machines["cp-1"].processes) && pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.34.0"))'
    because: Each kubeadm upgrades only clusters that are at most one minor release behind it.
