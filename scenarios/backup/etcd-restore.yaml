ksim: 1
name: etcd-restore
title: "etcd is restored from a snapshot: what do kubectl and the workers show?"
level: intermediate
claims: [C25, C26]
lesson: |
  etcd holds the entire cluster state. `etcdctl snapshot save` copies it to a file.

  To restore, stop the API server and etcd, restore the snapshot into a new directory with `etcdutl snapshot restore`,
  point etcd at that directory, and start both again. With kubeadm, you stop them by moving their manifests out of
  `/etc/kubernetes/manifests`.

  The API then shows the state in the snapshot: the deleted shop is back, and the newer blog is gone. But the kubelets
  are watching for changes newer than the last one they saw, and the restored state is older. Until you restart them,
  they keep running the blog and do not start the shop.

  In real life, restart everything that watches the API: kubelets, kube-proxy, the network plugin and operators.
  Alternatively, restore with `--bump-revision 1000000000 --mark-compacted`, so that they all notice the restore
  (etcdutl has these flags since v3.5.10). Keep your snapshots on another machine.
duration: 7m
params: {restoreFlags: ""}
try: [restoreFlags=--bump-revision=1000000000 --mark-compacted]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: shop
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
              image: nginx:1.28

steps:
  - name: an etcd snapshot is saved
    at: 20s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /root/snapshot.db
    output: Snapshot saved
  - name: a new application is created
    at: 40s
    on: admin
    run: kubectl create deployment blog --image=nginx:1.28 --replicas=2
  - name: somebody deletes the shop
    at: 1m
    run: kubectl delete deployment shop
  - name: the control plane is stopped
    at: 2m
    on: cp-1
    run: |
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/*.yaml /root/stopped/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
  - name: the snapshot is restored into a new directory
    on: cp-1
    run: |
      etcdutl snapshot restore /root/snapshot.db --data-dir /var/lib/etcd-restored ${restoreFlags} 2> /dev/null
      sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-restored#' /root/stopped/etcd.yaml
  - name: the control plane starts with the restored data
    on: cp-1
    run: mv /root/stopped/*.yaml /etc/kubernetes/manifests/
  - name: kubectl shows the shop, but a worker still runs the blog
    at: 4m
    on: admin
    run: |
      kubectl get pods -o wide
      ssh worker-1 crictl ps
    output: Running .* blog-
  - name: the kubelets are restarted
    at: 5m
    run: |
      for node in cp-1 worker-1 worker-2; do
        ssh $node systemctl restart kubelet
      done
  - name: now the worker runs the shop
    after: 20s
    run: ssh worker-1 crictl ps
    output: Running .* shop-

expect:
  - name: before the restore, the blog has replaced the shop
    at: 1m55s
    that: podsOf("blog").ready().size() == 2 && podsOf("shop").size() == 0
  - name: the API shows the state in the snapshot
    eventually: podsOf("shop").ready().size() == 2 && podsOf("blog").size() == 0
    again: true
    between: [2m15s, 2m45s]
  - name: the workers still run the blog, not the shop
    always: '["worker-1", "worker-2"].all(w, machines[w].containers.exists(c, c.pod.startsWith("blog") && c.running) && !machines[w].containers.exists(c, c.pod.startsWith("shop") && c.running))'
    between: [3m, 5m]
  - name: after the restart, they run the shop, not the blog
    eventually: '["worker-1", "worker-2"].all(w, !machines[w].containers.exists(c, c.pod.startsWith("blog") && c.running) && machines[w].containers.exists(c, c.pod.startsWith("shop") && c.running))'
    again: true
    between: [5m, 5m15s]

questions:
  - before: the control plane starts with the restored data
    ask: After the snapshot, the blog was created and the shop was deleted. What does kubectl get pods show after the restore?
    choices: [both, only the blog, only the shop]
    answer: 3
    shown: the API shows the state in the snapshot
    at: 1m30s
    holds:
      - podsOf("blog").size() > 0 && podsOf("shop").size() > 0
      - podsOf("blog").size() > 0 && podsOf("shop").size() == 0
      - podsOf("blog").size() == 0 && podsOf("shop").size() > 0
    because: A restore brings back exactly the state in the snapshot. All later changes are lost.
  - before: the control plane starts with the restored data
    ask: Which containers run on the workers a minute or two after the restore?
    choices: [the shop's, the blog's, none]
    answer: 2
    shown: the workers still run the blog, not the shop
    at: 1m30s
    holds:
      - machines["worker-1"].containers.exists(c, c.running && c.pod.startsWith("shop"))
      - machines["worker-1"].containers.exists(c, c.running && c.pod.startsWith("blog"))
      - '!machines["worker-1"].containers.exists(c, c.running)'
    because: The kubelets are watching for changes newer than the last one they saw, and the restored state is older.

stage:
  steps:
    - {step: do/an-etcd-snapshot-is-saved, lesson: true}
    - step: do/a-new-application-is-created
      lesson: true
      sentence: A new application, the blog, is created.
    - {step: do/somebody-deletes-the-shop, lesson: true}
    - step: do/the-snapshot-is-restored-into-a-new-directory
      lesson: true
      sentence: The control plane is stopped, and the snapshot is restored into a new directory.
    - step: do/the-control-plane-starts-with-the-restored-data
      lesson: true
      sentence: The manifests are moved back, so that the kubelet starts the control plane.
    - {step: restored, lesson: true}
    - step: do/kubectl-shows-the-shop-but-a-worker-still-runs-the-blog
      lesson: true
      reason: The kubelets wait for changes that are newer than the last one they saw.
      deciding: '^shop-.* worker-1|Running .* blog-'
