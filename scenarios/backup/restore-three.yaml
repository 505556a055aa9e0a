ksim: 1
name: restore-three
title: Three etcd members are restored from one snapshot
level: advanced
claims: [C25, C26]
lesson: |
  Every etcd member has all the data, so one snapshot is enough. Take it from any member, and restore every member from
  the same file.

  `etcdutl snapshot restore` needs to know the members: `--name` and `--initial-advertise-peer-urls` describe this
  machine, and `--initial-cluster` lists all of them. `--initial-cluster-token` gives the new cluster its own identity.
  Start the members together, because the first one waits for a quorum.

  The other two flags are for Kubernetes. After a plain restore, the revision (etcd's change counter) jumps back, and
  clients that watch the API wait for a revision that etcd will not reach until much later. `--bump-revision` raises it,
  and `--mark-compacted` forces those clients to list everything again. That is why the kubelet stops the newer pod
  without being restarted.

  In real life, stop all API servers first, and start them last. Stopping one takes a minute, because it waits for
  its open watches.
try: [disk.fsync=200ms]

cluster:
  kubernetes: v1.36
  install: systemd
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 1

files:
  admin:
    restore.sh: |
      # typed on an etcd server: unpacks snapshot.db as its part of a new cluster of three
      restore() {
        etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd-restored \
          --name $(hostname) --initial-advertise-peer-urls https://$(hostname):2380 \
          --initial-cluster etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380 \
          --initial-cluster-token restored "$@" 2> /dev/null
      }
      restore --bump-revision 1000000000 --mark-compacted || restore || exit # before v3.5.10, etcdutl lacks these flags
      sed -i 's#--data-dir=/var/lib/etcd#&-restored#' /etc/systemd/system/etcd.service
      systemctl daemon-reload

steps:
  - name: a snapshot is saved from one member
    at: 20s
    on: etcd-1
    run: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl --endpoints=https://127.0.0.1:2379 snapshot save snapshot.db
    output: Snapshot saved
  - name: a pod is created after the snapshot
    at: 40s
    on: admin
    run: kubectl run later --image=nginx:1.28
  - name: the API server and all etcd members are stopped
    at: 1m
    run: |
      ssh cp-1 systemctl stop kube-apiserver
      for server in etcd-1 etcd-2 etcd-3; do
        ssh $server systemctl stop etcd
      done
  - name: each member is restored from the same file
    run: |
      scp etcd-1:snapshot.db .
      for server in etcd-1 etcd-2 etcd-3; do
        scp snapshot.db restore.sh $server:
        ssh $server bash restore.sh
      done
  - name: the members start as a new cluster
    run: |
      for server in etcd-1 etcd-2 etcd-3; do
        ssh $server systemctl start etcd &
      done
      wait
      ssh cp-1 systemctl start kube-apiserver
  - name: the pod is gone
    after: 1m
    run: |
      kubectl get pods
      ssh worker-1 crictl ps

expect:
  - name: the newer pod is running before the restore
    at: 59s
    that: pods.on("worker-1").ready().exists(p, p.metadata.name == "later")
  - name: the three members form one cluster with a bumped revision
    eventually: etcd.revision > 1000000000 && etcd.quorum && ["etcd-1", "etcd-2", "etcd-3"].all(m, etcd.members[m].up)
    between: [2m, 2m10s]
  - name: the newer pod is not in the snapshot
    always: '!pods.exists(p, p.metadata.name == "later") && etcd.quorum'
    between: [2m10s, 5m]
    steady: true
  - name: its kubelet stops it without being restarted
    eventually: '!machines["worker-1"].containers.exists(c, c.pod == "later" && c.running)'
    again: true
    between: [2m3s, 2m30s]

questions:
  - before: the members start as a new cluster
    ask: >-
      A pod was created after the snapshot, and its container is still running. The snapshot is restored with
      --bump-revision and --mark-compacted. What happens to the container?
    choices: [it keeps running until its node reboots, its kubelet stops it within seconds, etcd learns about it and lists it again]
    answer: 2
    shown: its kubelet stops it without being restarted
    at: 2m
    holds:
      - machines["worker-1"].containers.exists(c, c.running && c.pod == "later")
      - '!machines["worker-1"].containers.exists(c, c.running && c.pod == "later")'
      - pods.exists(p, p.metadata.name == "later")
    because: The restore marked all older revisions as compacted, so the kubelet has to list its pods again.
