ksim: 1
name: restore-under-running-apiserver
title: etcd is restored while the API server keeps running
level: advanced
claims: [C26]
lesson: |
  An API server keeps a copy of etcd's data in memory, the watch cache, and etcd notifies it of every change. A restore
  is not such a change: etcd goes back in time, and the cache stays as it was. For a while heartbeats are lost, too,
  until etcd's revision numbers have caught up with those in the cache.

  So kubectl lists a Deployment that no longer exists, and its pod keeps running. Both disappear when the API server
  restarts, perhaps weeks later, when nobody remembers the restore.

  To restore etcd, first stop every API server (move `kube-apiserver.yaml` out of `/etc/kubernetes/manifests`). Start
  them again afterwards, and restart the controller managers, schedulers and kubelets, which have caches of their own.
  With etcdutl 3.5.10 or later, also add `--bump-revision 1000000000 --mark-compacted` to the restore: this makes all of
  them reload their caches.
duration: 10m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 1

files:
  cp-1:
    /root/restore.sh: |
      set -e
      mkdir /root/off
      mv /etc/kubernetes/manifests/etcd.yaml /root/off/
      while crictl ps | grep -q ' etcd '; do sleep 1; done
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore /root/snap.db --data-dir /var/lib/etcd --name cp-1 \
        --initial-cluster cp-1=https://cp-1:2380 --initial-advertise-peer-urls https://cp-1:2380 2>/dev/null
      mv /root/off/etcd.yaml /etc/kubernetes/manifests/
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

steps:
  - name: an etcd snapshot is saved
    at: 30s
    run: |
      . ./etcd.env
      etcdctl snapshot save snap.db
      scp snap.db cp-1:/root/
  - name: later a Deployment is created
    at: 1m
    run: kubectl create deployment late --image nginx
  - name: etcd is restored from the snapshot, and nothing else is stopped
    at: 2m
    run: ssh cp-1 bash /root/restore.sh
  - name: the API server lists the Deployment, although etcd does not have it
    at: 5m
    run: |
      kubectl get deployments
      . ./etcd.env
      etcdctl get /registry/deployments/ --prefix --keys-only | wc -l
    output: late +1/1
  - name: one day the API server restarts
    at: 6m
    run: ssh cp-1 'crictl stop $(crictl ps -q --name kube-apiserver)'
  - name: now the Deployment is gone
    at: 9m
    run: kubectl get deployments; ssh worker-1 crictl ps
    output: No resources found

expect:
  - name: before the restore the Deployment exists
    at: 1m59s
    that: deployments.size() == 1 && podsOf("late").ready().size() == 1
  - name: after the restore the Deployment does not exist, but its pod keeps running
    always: deployments.size() == 0 && machines["worker-1"].containers.exists(c, c.pod.startsWith("late") && c.running)
    between: [2m20s, 6m]
  - name: when the API server restarts, the pod is stopped
    eventually: '!machines["worker-1"].containers.exists(c, c.pod.startsWith("late") && c.running)'
    again: true
    between: [6m, 8m]

questions:
  - before: the API server lists the Deployment, although etcd does not have it
    ask: Three minutes ago etcd went back to the state before the Deployment was created. What does kubectl get deployments show now?
    choices: [No resources found, "late 1/1, as if nothing had happened", "late 0/1, because its pods are gone", an error]
    answer: 2
    shown: after the restore the Deployment does not exist, but its pod keeps running
    prints: ['No resources found', 'late +1/1', 'late +0/1', '(?i)error']
    because: |
      The API server answers from its watch cache, and etcd has not told it that the Deployment is gone.
