ksim: 1
name: master-label-gone
title: An upgrade to v1.24, and a DaemonSet for control plane nodes
level: intermediate
lesson: |
  Up to v1.23 kubeadm gave control plane nodes the label `node-role.kubernetes.io/master`, and later
  `node-role.kubernetes.io/control-plane` as well. `kubeadm upgrade` to v1.24 removes the old one.

  A DaemonSet that selects its nodes by the old label now matches no node. Its pods are deleted without any error: it
  wants 0 pods and has 0. In many clusters, etcd backups, log collectors and network agents stopped this way.

  Everything else that uses the old label, or the taint of the same name (removed in v1.25), fails just as quietly: node
  selectors, affinities, tolerations.

  Before such an upgrade, search all manifests for `node-role.kubernetes.io/master`. Afterwards, check the output of
  `kubectl get daemonsets -A` for a DESIRED of 0.
duration: 6m

cluster:
  kubernetes: v1.23
  topology: single
  workers: 1

manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata:
      name: backup
    spec:
      selector:
        matchLabels: {app: backup}
      template:
        metadata:
          labels: {app: backup}
        spec:
          nodeSelector:
            node-role.kubernetes.io/master: ""
          tolerations:
            - operator: Exists
          containers:
            - name: backup
              image: etcd-backup:2.1

steps:
  - name: backup runs on the control plane node
    at: 10s
    run: kubectl get daemonset backup
  - name: the control plane node is upgraded to v1.24
    at: 30s
    on: cp-1
    run: |
      apt-get update >/dev/null
      apt-get install -y kubeadm=1.24.0-00 >/dev/null
      kubeadm upgrade apply -y v1.24.0 2>/dev/null | grep SUCCESS
    output: SUCCESS
  - name: backup now wants 0 pods
    at: 4m
    on: admin
    run: kubectl get daemonset backup
  - name: backup is changed to select the new label
    at: 4m30s
    run: |
      kubectl patch daemonset backup --type json -p '[{"op": "replace", "path": "/spec/template/spec/nodeSelector",
        "value": {"node-role.kubernetes.io/control-plane": ""}}]'

expect:
  - name: the upgrade removes the backup pod
    eventually: podsOf("backup").size() == 0
    between: [1m, 3m30s]
  - name: there is no error, since DESIRED is 0
    at: 4m
    that: daemonsets.exists(d, d.metadata.name == "backup" && d.status.desiredNumberScheduled == 0 && d.status.numberReady == 0)
  - name: with the new label it runs again
    eventually: podsOf("backup").ready().size() == 1
    again: true
    between: [4m30s, 5m]

questions:
  - before: the control plane node is upgraded to v1.24
    ask: A DaemonSet runs on the nodes with the label node-role.kubernetes.io/master. What happens to its pod in the upgrade to v1.24?
    choices:
      - it keeps running
      - it is deleted without any error
      - it is Pending after the upgrade
      - the upgrade refuses to start
    answer: 2
    shown: there is no error, since DESIRED is 0
    at: 3m20s
    holds:
      - podsOf("backup").ready().size() == 1
      - podsOf("backup").size() == 0
      - podsOf("backup").pending().size() == 1
      - pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.23.0"))
    because: |
      kubeadm removes the label, so no node matches. A DaemonSet that matches no node wants no pods, and that is not an
      error.
