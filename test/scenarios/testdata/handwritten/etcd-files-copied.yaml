ksim: 1
name: etcd-files-copied
title: A backup that is a copy of etcd's files, taken while it runs
level: advanced
duration: 6m
cluster: {topology: single, workers: 1}
steps:
  - name: the files are there, and so large
    at: 5s
    on: cp-1
    run: ls -lR /var/lib/etcd && du -sh /var/lib/etcd
    output: '/var/lib/etcd/member/snap:\n(.|\n)*\d{5,} .* db\n(.|\n)*64000000 .*\.wal\n(.|\n)*6\dM\s+/var/lib/etcd'
  - name: copied
    at: 10s
    on: cp-1
    run: cp /var/lib/etcd/member/snap/db /root/copied.db && cp -r /var/lib/etcd /root/etcd-backup
  - {name: something later, at: 20s, run: kubectl create configmap later}
  - name: a copied database has no hash
    at: 1m
    on: cp-1
    run: etcdutl snapshot restore /root/copied.db --data-dir /root/restored
    exit: 1
    output: snapshot missing hash but --skip-hash-check=false
  - name: it is restored without
    at: 65s
    on: cp-1
    run: |
      rm -r /root/restored # left behind by the first attempt
      etcdutl snapshot restore /root/copied.db --data-dir /root/restored --skip-hash-check
    output: restored snapshot
  - name: etcd is stopped, defragmented, and gets its old files back
    at: 70s
    on: cp-1
    run: |
      mv /etc/kubernetes/manifests/etcd.yaml /root
      sleep 10
      etcdutl defrag --data-dir /var/lib/etcd
      mv /var/lib/etcd /var/lib/etcd.aside
      cp -r /root/etcd-backup /var/lib/etcd
      mv /root/etcd.yaml /etc/kubernetes/manifests/
    output: finished defragmenting directory
  - name: the API server forgets what it has seen
    at: 3m
    on: cp-1
    run: crictl stop $(crictl ps --name kube-apiserver -q)
expect:
  - {name: it was there, at: 50s, that: 'configmaps.exists(c, c.metadata.name == "later")'}
  - {name: the state is the copy's, finally: 'etcd.quorum && !configmaps.exists(c, c.metadata.name == "later") && nodes["worker-1"].ready == "True"'}
