ksim: 1
name: course-restore
title: Restoring etcd on v1.13 with commands from old course notes
level: intermediate
claims: [C25, C26]
lesson: |
  The notes assume that the control plane runs as systemd units, and so does this scenario. They get the order right:
  stop the API server, restore the snapshot into a new directory, point etcd at it, and start the API server again.

  Some of the commands need fixing. Restore is a subcommand of `etcdctl`, not `etcd`. `--initial-cluster` takes
  NAME=URL, and needs a matching `--name` and `--initial-advertise-peer-urls`. The unit is called `kube-apiserver`.

  One step is missing: restart everything that watches the API. The controller manager, the scheduler and the kubelets
  still have the newer state cached.

  Today you restore with `etcdutl`, and kubeadm runs the control plane as static pods: see `ksim run etcd-restore`.
duration: 6m

cluster:
  kubernetes: v1.13
  install: systemd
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

steps:
  - name: a snapshot is saved
    at: 20s
    on: cp-1
    run: |
      ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/etcd/ca.crt \
        --cert=/etc/etcd/etcd-server.crt --key=/etc/etcd/etcd-server.key snapshot save snapshot.db
  - name: a blog is created, and the shop is deleted
    at: 40s
    on: admin
    run: |
      kubectl create deployment blog --image=nginx:1.15
      kubectl delete deployment shop
  - name: the API server is stopped
    at: 2m
    on: cp-1
    run: service kube-apiserver stop
  - name: the restore is tried with etcd, as in the notes
    on: cp-1
    run: ETCDCTL_API=3 etcd snapshot restore snapshot.db --data-dir /var/lib/etcd-from-backup
    exit: 1
    output: "'snapshot' is not a valid flag"
  - name: the snapshot is restored with etcdctl
    on: cp-1
    run: |
      ETCDCTL_API=3 etcdctl snapshot restore snapshot.db \
        --data-dir /var/lib/etcd-from-backup \
        --name cp-1 \
        --initial-cluster cp-1=https://cp-1:2380 \
        --initial-advertise-peer-urls https://cp-1:2380 \
        --initial-cluster-token new-etcd-1
  - name: etcd is pointed at the new directory
    on: cp-1
    run: |
      sed -i 's#--data-dir=/var/lib/etcd#&-from-backup --initial-cluster-token=new-etcd-1#' /etc/systemd/system/etcd.service
      systemctl daemon-reload
      service etcd restart
  - name: the API server is restarted with the unit name from the notes
    on: cp-1
    run: service kube-api-service restart
    exit: 5
    output: Unit kube-api-service.service not found
  - name: the API server is restarted with the correct unit name
    on: cp-1
    run: service kube-apiserver restart
  - name: the Deployments are listed
    at: 4m
    on: admin
    run: kubectl get deployments
  - name: the other components are restarted
    after: 10s
    run: |
      ssh cp-1 systemctl restart kube-controller-manager kube-scheduler
      ssh worker-1 systemctl restart kubelet kube-proxy
      ssh worker-2 systemctl restart kubelet kube-proxy

expect:
  - name: before the restore, only the blog exists
    at: 1m55s
    that: deployments.map(d, d.metadata.name) == ["blog"]
  - name: after the restore, only the shop exists
    eventually: deployments.map(d, d.metadata.name) == ["shop"]
    again: true
    between: [2m, 4m]
  - name: in the end, the workers run the shop and not the blog
    steady: true
    finally: |
      ["worker-1", "worker-2"].exists(w, machines[w].containers.exists(c, c.running && c.pod.startsWith("shop"))) &&
      !["worker-1", "worker-2"].exists(w, machines[w].containers.exists(c, c.running && c.pod.startsWith("blog")))

questions:
  - before: the API server is stopped
    ask: After the snapshot, the blog was created and the shop was deleted. Which Deployments exist after the restore?
    choices: [both, only the blog, only the shop]
    answer: 3
    shown: after the restore, only the shop exists
    at: 2m
    holds:
      - deployments.size() == 2
      - deployments.map(d, d.metadata.name) == ["blog"]
      - deployments.map(d, d.metadata.name) == ["shop"]
    because: A restore replaces the entire cluster state with the state in the snapshot.
