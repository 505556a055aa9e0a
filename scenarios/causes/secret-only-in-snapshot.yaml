ksim: 1
cause: secret-only-in-snapshot
title: The Secret customer-keys was deleted, and Velero's backups exclude Secrets, so only an etcd snapshot has it
topics: [backups, etcd]
level: advanced
complaint: data-missing
clusters: [single]
touches: [customer-keys, etcd, api, app, dns, service, scheduling, backend, backup, admission]
steps:
  - name: the namespace and etcd are backed up
    run: |
      velero backup create scheduled-1 --include-namespaces ${namespace} --exclude-resources secrets --wait
      ssh ${etcd} "mkdir -p /var/backups/etcd; cd /etc/kubernetes/pki/etcd
        etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /var/backups/etcd/snapshot-1.db"
  - {name: a cleanup deletes a Secret that no pod mounts, after: 30s, run: 'kubectl -n ${namespace} delete secret customer-keys'}
  - name: etcd is backed up again
    after: 1m
    run: |
      ssh ${etcd} "cd /etc/kubernetes/pki/etcd
        etcdctl --cacert=ca.crt --cert=server.crt --key=server.key snapshot save /var/backups/etcd/snapshot-2.db"
evidence:
  - {run: 'kubectl -n ${namespace} get secret customer-keys', shows: '"customer-keys" not found'}
  - {run: velero backup describe scheduled-1 | grep -A2 ^Resources, shows: 'Excluded: +secrets'}
  - {run: 'ssh ${etcd} ls -l /var/backups/etcd', shows: snapshot-1.db}
hints:
  - Does the Secret exist? Does any Velero backup contain it?
  - An etcd snapshot contains every object. Of the two in /var/backups/etcd on ${etcd}, the newer one was made after the loss.
  - >-
    Stop the control plane's static pods, and restore snapshot-1.db into an empty /var/lib/etcd with etcdutl snapshot restore
    --bump-revision 1000000000 --mark-compacted. Then start the pods again.
repair: |
  ssh ${etcd} "mkdir /root/stopped; mv /etc/kubernetes/manifests/*.yaml /root/stopped/"
  while ssh ${etcd} crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 2; done
  ssh ${etcd} "mv /var/lib/etcd /var/lib/etcd.old
    etcdutl snapshot restore /var/backups/etcd/snapshot-1.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted
    mv /root/stopped/*.yaml /etc/kubernetes/manifests/"
  until kubectl -n ${namespace} get secret customer-keys; do sleep 5; done
explanation: |
  Teams often exclude Secrets from Velero's backups to keep them out of the object store, and forget to save them
  elsewhere. An etcd snapshot contains everything, but restoring it takes the whole cluster back in time. Stop the API
  server first, and bump the revision so that kubelets and controllers discard their caches. If later changes matter,
  restore the snapshot into a separate etcd and copy out the one object.
wrong:
  - {name: restored with Velero, run: velero restore create --from-backup scheduled-1 --wait}
