ksim: 1
name: three-backups
title: "A namespace is restored in three ways: kubectl get all, Velero and an etcd snapshot"
level: intermediate
lesson: |
  The shop was backed up in three ways before it was deleted. The blog was created afterwards.

  - `kubectl get all -o yaml` saves workloads and Services. The shop's pods cannot start, because their ConfigMap is not
    in the file.
  - Velero saves every kind of object through the API, to a store outside the cluster. It restores one namespace while
    the cluster keeps running, so the blog is not affected. It needs a working API server, and skips objects that already
    exist.
  - An etcd snapshot holds everything, and is what you need when the control plane's data is lost. But it can only be
    restored as a whole, with the API stopped. The whole cluster goes back in time, and the blog is gone.

  None of the three contains the data in volumes. A real Velero can add it with volume snapshots or its file system
  backup, which ksim does not model.

  In real life, use Velero or manifests in Git for applications, and etcd snapshots for the cluster itself.
duration: 9m
try: [disk.fsync=50ms]

cluster: {topology: single, workers: 2}

manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: shop}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: settings, namespace: shop}
    data: {currency: EUR}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, namespace: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers:
            - {name: web, image: "nginx:1.28", envFrom: [{configMapRef: {name: settings}}]}

steps:
  - name: the shop is backed up in three ways
    at: 20s
    run: |
      kubectl get all --namespace shop -o yaml > shop.yaml
      velero backup create monday --include-namespaces shop --wait > /dev/null
      ssh cp-1 'cd /etc/kubernetes/pki/etcd; etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save /root/monday.db' 2> /dev/null
      velero backup get
    output: monday +Completed
  - name: a blog is created after the backups
    at: 40s
    run: kubectl create deployment blog --image nginx:1.28
  - name: somebody deletes the shop
    at: 1m
    run: kubectl delete namespace shop
  - name: the shop is restored from the output of kubectl get all
    at: 2m
    run: |
      kubectl create namespace shop
      kubectl create -f shop.yaml > /dev/null 2>&1
      sleep 20
      kubectl get pods --namespace shop
    output: CreateContainerConfigError
  - name: the failed attempt is removed
    at: 3m
    run: kubectl delete namespace shop
  - name: the shop is restored with Velero
    at: 4m
    run: |
      velero restore create shop --from-backup monday --wait > /dev/null
      sleep 20
      kubectl get deployments --all-namespaces
    output: web +2/2
  - name: the etcd snapshot is restored
    at: 5m
    on: cp-1
    run: |
      mkdir stopped
      mv /etc/kubernetes/manifests/*.yaml stopped/
      sleep 40
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore monday.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted 2> /dev/null ||
        etcdutl snapshot restore monday.db --data-dir /var/lib/etcd # before v3.5.10, etcdutl lacks these flags
      mv stopped/*.yaml /etc/kubernetes/manifests/
  - name: the whole cluster is back at the time of the snapshot
    at: 8m
    run: kubectl get deployments --all-namespaces
    output: web +2/2

expect:
  - name: after kubectl get all, the shop's pods do not start
    always: podsOf("shop/web").size() > 0 && podsOf("shop/web").ready().size() == 0
    between: [2m20s, 3m]
  - name: after Velero, the shop runs and the blog is still there
    at: 4m30s
    that: podsOf("shop/web").ready().size() == 2 && podsOf("blog").ready().size() == 1
  - name: after the etcd snapshot, the shop runs and the blog is gone
    at: 8m
    that: etcd.forgotten > 0 && podsOf("shop/web").ready().size() == 2 && !deployments.exists(d, d.metadata.name == "blog")

questions:
  - before: the shop is restored with Velero
    ask: Velero's backup of the shop is older than the blog. What runs after it is restored?
    choices: [the shop and the blog, only the shop, "only the blog, because the shop's ConfigMap is missing"]
    answer: 1
    shown: after Velero, the shop runs and the blog is still there
    at: 30s
    holds:
      - podsOf("shop/web").ready().size() == 2 && podsOf("blog").ready().size() == 1
      - podsOf("shop/web").ready().size() == 2 && podsOf("blog").size() == 0
      - podsOf("shop/web").ready().size() == 0
    because: Velero has saved every kind of object in the namespace. It creates them through the API and touches nothing else.
  - before: the etcd snapshot is restored
    ask: The etcd snapshot is older than the blog, too. Which Deployments exist after it is restored?
    choices: [the shop and the blog, only the shop]
    answer: 2
    shown: after the etcd snapshot, the shop runs and the blog is gone
    at: 3m
    holds:
      - deployments.exists(d, d.metadata.name == "blog")
      - deployments.exists(d, d.metadata.name == "web") && !deployments.exists(d, d.metadata.name == "blog")
    because: A snapshot replaces all of etcd's data, so everything that was created after it is lost.
