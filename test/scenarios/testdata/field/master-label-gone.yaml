ksim: 1
name: master-label-gone
title: From v1.23 to v1.24 - what selects its nodes by the label master finds none any more
cluster: {kubernetes: v1.23, controlPlanes: 1, workers: 1}
duration: 6m
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: reflector, namespace: kube-system}
    spec:
      selector: {matchLabels: {app: reflector}}
      template:
        metadata: {labels: {app: reflector}}
        spec:
          nodeSelector: {node-role.kubernetes.io/master: ""}
          tolerations: [{operator: Exists}]
          containers: [{name: c, image: "bird:1"}]
steps:
  - name: the upgrade
    at: 30s
    on: cp-1
    run: |
      kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes --show-labels
      apt-get update; apt-get install -y kubeadm=1.24.0-00
      kubeadm upgrade apply -y v1.24.0
    output: SUCCESS
  - name: nodes afterwards
    at: 5m
    run: |
      kubectl get nodes
      kubectl describe node cp-1 | sed -n '/Taints/,/Unsch/p'
      kubectl get ds -n kube-system
expect:
  - name: before, the DaemonSet runs on the master
    at: 20s
    that: 'pods.filter(p, p.metadata.name.startsWith("reflector")).size() == 1'
  - name: kubeadm has taken the label away, and the DaemonSet controller the pod
    finally: '!("node-role.kubernetes.io/master" in nodes["cp-1"].metadata.labels) && pods.filter(p, p.metadata.name.startsWith("reflector")).size() == 0'
