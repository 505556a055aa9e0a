ksim: 1
name: first-backup
title: A colleague has backed up the cluster with kubectl get all
level: beginner
lesson: |
  The entire cluster state is stored in etcd. `etcdctl snapshot save FILE` copies it while the cluster is running. It
  needs etcd's endpoint and three files: `--cacert`, `--cert` and `--key`. Without them, it hangs forever.

  The output of `kubectl get all` is not a backup: "all" leaves out ConfigMaps, Secrets and much more. Neither is a copy
  of etcd's database file, if etcd was writing to it at the time.

  A backup is only useful if it is stored on another machine and somebody has tested restoring it.
  `etcdutl snapshot status FILE` is a good first check.

  Back up `/etc/kubernetes/pki` as well. A new control plane node needs the certificates in it.

cluster: {workers: 1}
vary: {price: ["12", "25", "99"]}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: prices}
    data: {tea: "${price}"}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          containers:
            - {name: shop, image: "nginx:1.28", envFrom: [{configMapRef: {name: prices}}]}
traffic: [{name: writes, api: write, every: 500ms, timeout: 2s}]

steps:
  - name: a colleague saves the output of kubectl get all
    at: 20s
    run: kubectl get all --all-namespaces -o yaml > all.yaml
  - name: the prices are deleted by mistake
    at: 1m
    run: kubectl delete configmap prices
  - name: the colleague's file does not bring them back
    at: 1m30s
    run: |
      kubectl apply -f all.yaml > /dev/null 2>&1
      kubectl get configmap prices
    exit: 1
    output: not found
  - name: the prices are re-entered from memory
    at: 2m
    run: kubectl create configmap prices --from-literal=tea=${price}

expect:
  - name: the file does not bring the prices back
    always: '!configmaps.exists(c, c.metadata.name == "prices")'
    between: [1m1s, 2m]

questions:
  - before: the colleague's file does not bring them back
    ask: The file contains the output of kubectl get all. A ConfigMap has since been deleted. Does the file bring it back?
    choices: ["yes", "no, because \"all\" does not include ConfigMaps", "no, because kubectl cannot read the file back"]
    answer: 2
    shown: the file does not bring the prices back
    at: 10s
    holds:
      - configmaps.exists(c, c.metadata.name == "prices")
      - '!configmaps.exists(c, c.metadata.name == "prices")'
      - ~
    because: "\"all\" only covers pods, Services, Deployments and a few other resource types."

stage:
  steps:
    - step: shown/the-file-does-not-bring-the-prices-back
      sentence: The ConfigMap is still gone. It was never in the file.

task: |
  Back up the whole cluster to /root/backup.db on this machine, without stopping anything. The data on the control plane
  node will then be lost, and your backup will be restored with etcdutl snapshot restore.
timeLimit: 20m
hints:
  - 'Everything that kubectl shows is stored in etcd. Look at etcdctl snapshot save --help.'
  - etcd runs on cp-1, port 2379. Its certificates are in /etc/kubernetes/pki/etcd, both on this machine and on cp-1.
  - Is the backup complete, and is it on this machine? Run ls -l /root/backup.db, then etcdutl snapshot status /root/backup.db.
grade:
  - name: the prices are restored
    points: 3
    steps: [the backup is restored]
    finally: configmaps.exists(c, c.metadata.name == "prices" && c.data.tea == "${price}")
  - name: the shop can scale up after the restore
    points: 1
    steps: [the backup is restored, the shop is scaled up]
    finally: podsOf("shop").serving("nginx").size() >= 4
harm:
  - {name: the API stays available, points: 1, always: 'traffic["writes"].longestOutage < duration("5s")'}
pass: 80% # a backup for which the API was stopped does not pass
then:
  - name: the control plane node loses etcd's data and the files in /root
    after: 30s
    on: cp-1
    run: |
      mkdir -p /etc/kubernetes/stopped-for-restore
      mv /etc/kubernetes/manifests/*.yaml /etc/kubernetes/stopped-for-restore/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
      rm -rf /var/lib/etcd /root/*
  - name: the backup is restored
    on: admin
    run: |
      scp /root/backup.db cp-1:/root/backup.db
      if ssh cp-1 etcdutl snapshot restore --help 2>&1 | grep -q bump-revision; then
        ssh cp-1 etcdutl snapshot restore /root/backup.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted 2>&1 | tail -1
        ssh cp-1 "cd /etc/kubernetes/stopped-for-restore; rm etcd.yaml; kubeadm init phase etcd local; mv *.yaml ../manifests/"
      else # an older etcd cannot bump the revision, so the kubelets notice the restore only when they restart
        ssh cp-1 ETCDCTL_API=3 etcdctl snapshot restore /root/backup.db --data-dir /var/lib/etcd 2>&1 | tail -1
        ssh cp-1 "cd /etc/kubernetes/stopped-for-restore; rm etcd.yaml; kubeadm init phase etcd local; mv *.yaml ../manifests/"
        until kubectl get nodes &> /dev/null; do sleep 5; done
        for node in $(kubectl get nodes -o jsonpath='{.items[*].metadata.name}'); do ssh $node systemctl restart kubelet; done
      fi
  - name: the shop is scaled up
    after: 1m30s
    run: |
      replicas=$(kubectl get deployment shop -o jsonpath='{.spec.replicas}')
      kubectl scale deployment shop --replicas=$((replicas + 2))
      kubectl rollout status deployment shop --timeout=2m

solutions:
  - name: from this machine
    run: |
      etcdctl --endpoints=https://cp-1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key snapshot save /root/backup.db
  - name: on the control plane node, then copied
    run: |
      ssh cp-1
      cd /etc/kubernetes/pki/etcd
      etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /tmp/today.db
      exit
      scp cp-1:/tmp/today.db /root/backup.db
      etcdutl snapshot status /root/backup.db
  - name: inside the etcd container
    run: |
      cd /etc/kubernetes/pki/etcd
      kubectl exec -n kube-system etcd-cp-1 -- etcdctl --cacert=$PWD/ca.crt --cert=$PWD/server.crt --key=$PWD/server.key snapshot save /var/lib/etcd/backup.db
      ssh cp-1 cat /var/lib/etcd/backup.db > /root/backup.db
wrong:
  - name: left on the control plane node
    run: |
      ssh cp-1
      cd /etc/kubernetes/pki/etcd
      etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /root/backup.db
    fails: the prices are restored
  - name: the output of kubectl
    run: kubectl get all,configmaps,secrets --all-namespaces -o yaml > /root/backup.db
    fails: the prices are restored
  - name: a copy of the database file while etcd is running
    run: scp cp-1:/var/lib/etcd/member/snap/db /root/backup.db
    fails: the prices are restored
  - name: the data directory is moved before it is deleted
    run: |
      ssh cp-1
      mv /etc/kubernetes/manifests/etcd.yaml /root/
      sleep 5
      cp -r /var/lib/etcd /var/lib/etcd-hidden
      sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-hidden#' /root/etcd.yaml
      mv /root/etcd.yaml /etc/kubernetes/manifests/
      exit
      until kubectl get nodes; do sleep 5; done
    fails: the prices are restored
  - name: the API server is stopped for the backup
    run: |
      ssh cp-1 "mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; sleep 60"
      cd /etc/kubernetes/pki/etcd
      etcdctl --endpoints=https://cp-1:2379 --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /root/backup.db
      ssh cp-1 mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
    fails: the API stays available
