ksim: 1
name: kubeadm-config
title: A cluster is made as a configuration file says; dry runs only tell
cluster: {kubernetes: v1.36, topology: single, workers: 1}
files:
  cp-1:
    old.yaml: |
      apiVersion: kubeadm.k8s.io/v1beta3
      kind: ClusterConfiguration
      kubernetesVersion: v1.36.0
      controllerManager:
        extraArgs: {node-monitor-grace-period: 20s}
      networking: {podSubnet: 10.244.0.0/16}
    wrong.yaml: |
      apiVersion: kubeadm.k8s.io/v1beta4
      kind: ClusterConfiguration
      kubernetesVersio: v1.35.0
steps:
  - name: a slip is found
    on: cp-1
    run: kubeadm config validate --config wrong.yaml
    exit: 1
    output: 'strict decoding error: unknown field "kubernetesVersio"'
  - name: an old file is written anew
    on: cp-1
    run: kubeadm config migrate --old-config old.yaml --new-config new.yaml; grep -A 2 extraArgs new.yaml
    output: '- name: node-monitor-grace-period\n +value: 20s'
  - name: dry runs
    on: cp-1
    run: |
      kubeadm reset -f --dry-run && kubeadm upgrade apply -y v1.36.0 --dry-run && kubectl get nodes
      ssh worker-1 kubeadm reset -f --dry-run
    output: 'Would stop the kubelet service(?s:.*)cp-1 +Ready'
  - name: an older cluster than its kubelet is refused
    on: cp-1
    run: kubeadm init --kubernetes-version v1.35.0
    exit: 1
    output: 'ERROR KubeletVersion\]: the kubelet version is higher than the control plane version'
  - name: for real
    on: cp-1
    at: 1m
    run: kubeadm reset -f && kubeadm init --config new.yaml
    output: 'Using Kubernetes version: v1.36.0(?s:.*)initialized successfully'
  - name: the rest follows
    run: |
      scp cp-1:/etc/kubernetes/admin.conf .kube/config
      JOIN=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh worker-1 "kubeadm reset -f && $JOIN"
    output: This node has joined the cluster
  - {name: a worker dies, at: 3m, run: fault crash worker-1}
expect:
  - name: nothing has happened before
    always: nodes["worker-1"].ready == "True" && api.ready["cp-1"]
    between: [0s, 1m]
  - name: the controllers were told to be less patient
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [3m8s, 3m27s]
