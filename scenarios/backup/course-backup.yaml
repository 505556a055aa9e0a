ksim: 1
name: course-backup
title: Backing up v1.13 with commands from old course notes
level: intermediate
claims: [C24, C25, C28]
lesson: |
  The notes give two ways to back up a cluster. `kubectl get all` saves workloads and Services, but not ConfigMaps,
  Secrets, namespaces, volumes or RBAC rules. A snapshot of etcd contains every object.

  `etcdctl snapshot save` needs etcd's CA certificate, a client certificate and its key. Their paths depend on how the
  cluster was installed, so look them up in etcd's flags. The example in the notes ends with a full stop, which becomes
  part of the file name.

  Today you can omit `ETCDCTL_API=3`, and you must omit the brackets around 127.0.0.1. `ksim run course-restore`
  continues with the restore.
duration: 3m30s

cluster:
  kubernetes: v1.13
  topology: single
  workers: 2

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
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: settings}
    data: {currency: EUR}

steps:
  - name: the objects are saved with kubectl get all
    at: 20s
    on: cp-1
    run: |
      kubectl get all --all-namespaces -o yaml > all-resources.yaml
      grep '^  kind:' all-resources.yaml | sort | uniq -c
    output: 'kind: Deployment'
  - name: etcd's data directory and certificates are looked up
    after: 10s
    on: cp-1
    run: grep -e --data-dir -e -file= /etc/kubernetes/manifests/etcd.yaml
  - name: a snapshot is requested without certificates
    after: 10s
    on: cp-1
    run: ETCDCTL_API=3 etcdctl snapshot save snapshot.db
    exit: 5
    output: transport is closing
  - name: a snapshot is requested with certificates
    at: 1m
    on: cp-1
    run: |
      ETCDCTL_API=3 etcdctl --endpoints=https://[127.0.0.1]:2379 \
        --cacert=/etc/kubernetes/pki/etcd/ca.crt \
        --cert=/etc/kubernetes/pki/etcd/server.crt \
        --key=/etc/kubernetes/pki/etcd/server.key \
        snapshot save /tmp/snapshot-pre-boot.db.
    output: Snapshot saved
  - name: the snapshot is checked
    after: 10s
    on: cp-1
    run: |
      ls /tmp
      ETCDCTL_API=3 etcdctl snapshot status /tmp/snapshot-pre-boot.db. -w table
    output: TOTAL KEYS
  - name: the Deployment and the ConfigMap are deleted
    at: 1m30s
    on: cp-1
    run: kubectl delete deployment/shop configmap/settings
  - name: the objects in all-resources.yaml are recreated
    at: 2m30s
    on: cp-1
    run: kubectl create -f all-resources.yaml 2> /dev/null | grep -e deployment -e configmap

expect:
  - name: the Deployment and the ConfigMap are gone
    at: 2m25s
    that: '!deployments.exists(d, d.metadata.name == "shop") && !configmaps.exists(c, c.metadata.name == "settings")'
  - name: the file brings back the Deployment, but not the ConfigMap
    at: 3m
    that: deployments.exists(d, d.metadata.name == "shop") && !configmaps.exists(c, c.metadata.name == "settings")

questions:
  - before: the objects in all-resources.yaml are recreated
    ask: The file contains the output of kubectl get all. Which of the two deleted objects does it bring back?
    choices: [both, only the Deployment, neither]
    answer: 2
    shown: the file brings back the Deployment, but not the ConfigMap
    at: 30s
    holds:
      - deployments.exists(d, d.metadata.name == "shop") && configmaps.exists(c, c.metadata.name == "settings")
      - deployments.exists(d, d.metadata.name == "shop") && !configmaps.exists(c, c.metadata.name == "settings")
      - '!deployments.exists(d, d.metadata.name == "shop")'
    because: "\"all\" covers only a few resource types, and ConfigMaps are not among them. Only the etcd snapshot has the ConfigMap."
