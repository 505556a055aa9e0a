ksim: 1
name: restore-etcd
title: A namespace has been deleted, and there are two etcd backups
level: intermediate
lesson: |
  Deleting a namespace deletes everything in it. Data that is not stored anywhere else, such as the list of orders here,
  can only be restored from an etcd backup. The newest backup may be the wrong one: here it was taken after the
  accident.

  To restore with kubeadm, move the etcd and API server manifests out of `/etc/kubernetes/manifests`, and wait until
  both have stopped. Restore the snapshot into a new directory with `etcdutl snapshot restore`, point the etcd manifest
  at that directory, and move the manifests back.

  Then restart every kubelet and kube-proxy. They watch for changes newer than the last one they saw, and the restored
  state is older. As a result, the API shows pods that the kubelets do not start. If you restore with
  `--bump-revision 1000000000 --mark-compacted` (since etcd v3.5.10), they notice the restore on their own.

  All changes since the backup are lost, in every namespace, so restore only as a last resort.

cluster: {workers: 2}
vary: {orders: ["4711", "2718", "1618"]}
manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: shop}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: orders, namespace: shop}
    data: {last: "${orders}"}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop, namespace: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop, namespace: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: blog}
    spec:
      replicas: 2
      selector: {matchLabels: {app: blog}}
      template:
        metadata: {labels: {app: blog}}
        spec: {containers: [{name: blog, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: blog}
    spec: {selector: {app: blog}, ports: [{port: 80}]}
files:
  cp-1:
    /usr/local/bin/backup: |
      #!/bin/sh
      mkdir -p /var/backups/etcd
      etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt \
        --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key \
        snapshot save /var/backups/etcd/$(date +%H.%M).db
traffic:
  - {name: shop, service: shop/shop, every: 500ms, timeout: 2s}
  - {name: blog, service: blog, every: 500ms, timeout: 2s}

steps:
  - {name: etcd is backed up, at: 30s, run: ssh cp-1 sh /usr/local/bin/backup}
  - {name: somebody deletes the wrong namespace, at: 5m, run: kubectl delete namespace shop}
  - {name: etcd is backed up again, at: 10m30s, run: ssh cp-1 sh /usr/local/bin/backup}
  - {name: the shop is gone, at: 11m, run: kubectl get namespaces}

expect:
  - {name: everything in the namespace is deleted, eventually: 'podsOf("shop/shop").size() == 0 && !configmaps.exists(c, c.metadata.name == "orders")', between: [5m, 5m30s]}
  - {name: the newer backup does not contain the shop, at: 10m31s, that: 'namespaces.all(n, n.metadata.name != "shop")'}

questions:
  - before: etcd is backed up again
    ask: The namespace was deleted five minutes ago. Which backup can you restore it from?
    choices: [either one, only the one taken before the deletion, "neither, because etcd does not back up pods"]
    answer: 2
    shown: the newer backup does not contain the shop
    at: 1s
    holds:
      - namespaces.exists(n, n.metadata.name == "shop")
      - '!namespaces.exists(n, n.metadata.name == "shop")'
      - ~
    because: A backup contains the state at the moment it was taken, so the shop is not in the newer one.

task: |
  At 00:05 somebody deleted the shop namespace. Restore etcd from a backup to bring back everything that was in it, so
  that users can reach the shop again. The backups are in /var/backups/etcd on cp-1. The blog must stay available
  throughout, and the repair must survive a reboot of cp-1.
timeLimit: 30m
hints:
  - when: '!configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders")'
    say: Run ls /var/backups/etcd on cp-1. The file names show when the backups were taken. Which one contains the shop?
  - when: '!configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders") && machines["cp-1"].containers.exists(c, c.pod.startsWith("etcd") && c.running)'
    say: 'First stop the API server and etcd. The kubelet runs whatever is in /etc/kubernetes/manifests.'
  - when: '!configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders")'
    say: etcdutl snapshot restore FILE --data-dir DIRECTORY restores the snapshot. Which data directory does etcd.yaml point to?
  - when: 'configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders") && machines["cp-1"].containers.exists(c, c.pod.startsWith("kube-apiserver") && c.running) && !traffic["shop"].up'
    say: 'etcd has the shop again. If kubectl does not show it, the API server answers from its copy. Restart it.'
  - when: 'configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders") && machines["cp-1"].containers.exists(c, c.pod.startsWith("kube-apiserver") && c.running) && !traffic["shop"].up'
    say: If kubectl shows the pods and users still get no response, the kubelets and kube-proxies have not noticed the restore. Restart them.
grade:
  - name: the orders are restored from the backup
    fatal: true
    finally: |
      etcd.forgotten > 0 && configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders" &&
        c.data.last == "${orders}" && c.metadata.creationTimestamp < timestamp("2026-01-01T00:04:00Z"))
  - {name: users can reach the shop, points: 4, always: 'traffic["shop"].up', between: [30s, 1m]}
  - name: the shop can scale up after a control plane reboot
    points: 1
    steps: [the shop is scaled up]
    finally: podsOf("shop/shop").serving("nginx").size() >= 4
harm:
  - {name: the blog stays available, points: 2, always: 'traffic["blog"].longestOutage < duration("2s")'}
pass: 100% # the task asks for each of these
then:
  - {name: the control plane node is rebooted, after: 1m, run: fault reboot cp-1 --for 10s}
  - name: the shop is scaled up
    after: 2m
    run: |
      replicas=$(kubectl get deployment shop -n shop -o jsonpath='{.spec.replicas}')
      kubectl scale deployment shop -n shop --replicas=$((replicas + 2))
      kubectl rollout status deployment shop -n shop --timeout=2m

causes:
  - name: namespace-deleted
    title: The namespace shop was deleted at 00:05, between two backups
    explanation: |
      Deleting a namespace deletes everything in it. The backup of 00:01 still has the shop; the later one does not.
    evidence:
      - {run: 'kubectl get namespace shop', shows: 'namespaces "shop" not found'}
      - {run: 'ssh cp-1 ls -l /var/backups/etcd', shows: '00\.0[01]\.db'}

solutions:
  - name: into a new directory, with kubelets and kube-proxies restarted
    run: |
      ssh cp-1
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/*.yaml /root/stopped/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
      etcdutl snapshot restore $(ls /var/backups/etcd/*.db | head -1) --data-dir /var/lib/etcd-restored
      sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-restored#' /root/stopped/etcd.yaml
      mv /root/stopped/*.yaml /etc/kubernetes/manifests/
      exit
      until kubectl get nodes; do sleep 5; done
      for node in cp-1 worker-1 worker-2; do ssh $node systemctl restart kubelet kube-proxy; done
  - name: into the old directory, with a bumped revision
    run: |
      ssh cp-1
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/{etcd,kube-apiserver}.yaml /root/stopped/
      sleep 40
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore $(ls /var/backups/etcd/*.db | head -1) --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted ||
        etcdutl snapshot restore $(ls /var/backups/etcd/*.db | head -1) --data-dir /var/lib/etcd # before v3.5.10
      mv /root/stopped/*.yaml /etc/kubernetes/manifests/
      exit
      until kubectl get nodes; do sleep 5; done
      sleep 60
      if ! etcdutl snapshot restore --help | grep -q bump-revision; then
        for node in cp-1 worker-1 worker-2; do ssh $node systemctl restart kubelet kube-proxy; done
      fi
  - name: restored on this machine, then copied
    run: |
      scp cp-1:/var/backups/etcd/00.01.db .
      etcdutl snapshot restore 00.01.db --data-dir restored --bump-revision 1000000000 --mark-compacted ||
        etcdutl snapshot restore 00.01.db --data-dir restored # before v3.5.10
      ssh cp-1 "mv /etc/kubernetes/manifests /root/; sleep 40; mv /var/lib/etcd /root/"
      scp -r restored cp-1:/var/lib/etcd
      ssh cp-1 mv /root/manifests /etc/kubernetes/
      until kubectl get nodes; do sleep 5; done
      sleep 60
      if ! etcdutl snapshot restore --help | grep -q bump-revision; then
        for node in cp-1 worker-1 worker-2; do ssh $node systemctl restart kubelet kube-proxy; done
      fi
wrong:
  - name: the newest backup
    run: |
      ssh cp-1
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/*.yaml /root/stopped/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore $(ls /var/backups/etcd/*.db | tail -1) --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted ||
        etcdutl snapshot restore $(ls /var/backups/etcd/*.db | tail -1) --data-dir /var/lib/etcd # before v3.5.10
      mv /root/stopped/*.yaml /etc/kubernetes/manifests/
    fails: the orders are restored from the backup
  - name: the nodes do not notice the restore
    run: |
      ssh cp-1
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/*.yaml /root/stopped/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore $(ls /var/backups/etcd/*.db | head -1) --data-dir /var/lib/etcd
      mv /root/stopped/*.yaml /etc/kubernetes/manifests/
      exit
      until kubectl get pods -n shop; do sleep 5; done
    fails: users can reach the shop
  - name: recreated by hand
    run: |
      kubectl create namespace shop
      kubectl create configmap orders -n shop --from-literal=last=${orders}
      kubectl create deployment shop -n shop --image=nginx:1.28 --replicas=2 --port=80
      kubectl expose deployment shop -n shop
      kubectl rollout status deployment shop -n shop
    fails: the orders are restored from the backup
  - name: written to etcd by hand, with an old timestamp
    run: |
      kubectl create namespace shop
      kubectl create deployment shop -n shop --image=nginx:1.28 --replicas=2 --port=80
      kubectl expose deployment shop -n shop
      kubectl rollout status deployment shop -n shop
      cd /etc/kubernetes/pki/etcd
      etcdctl --endpoints=https://cp-1:2379 --cacert=ca.crt --cert=server.crt --key=server.key put /registry/configmaps/shop/orders \
        '{"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "orders", "namespace": "shop", "uid": "x", "creationTimestamp": "2026-01-01T00:00:01Z"}, "data": {"last": "${orders}"}}'
    fails: the orders are restored from the backup
  - name: the kubelet is left disabled
    run: |
      ssh cp-1
      systemctl disable --now kubelet
      crictl stop $(crictl ps -q)
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore $(ls /var/backups/etcd/*.db | head -1) --data-dir /var/lib/etcd
      systemctl start kubelet
      exit
      until kubectl get nodes; do sleep 5; done
      for node in cp-1 worker-1 worker-2; do ssh $node systemctl restart kubelet kube-proxy; done
    fails: the shop can scale up after a control plane reboot
