ksim: 1
cause: etcd-quorum-destroyed
title: Two of the three etcd members have lost their data, and only ${otherEtcd} still has it
topics: [etcd, backups]
level: advanced
complaint: kubectl-fails
clusters: [external]
touches: [etcd, api, "${etcd}"]
steps:
  - name: a cleanup job empties the data directories of two members
    run: |
      lost=$(printf '%s\n' ${etcds} | grep -vx ${otherEtcd})
      for machine in $lost; do ssh $machine "systemctl stop etcd; rm -rf /var/lib/etcd/member"; done
      for machine in $lost; do ssh $machine systemctl start --no-block etcd; done
evidence:
  - {run: 'ssh ${otherControlPlane} curl -sk https://127.0.0.1:6443/readyz | grep etcd', shows: etcd failed}
  - {run: 'ssh ${otherEtcd} curl -s http://127.0.0.1:2381/health', shows: NO LEADER}
  - {run: 'ssh ${etcd} journalctl -u etcd | grep fatal | tail -1', shows: already been bootstrapped}
hints:
  - The API servers cannot use etcd. Which members run, and what do the journals of the others say?
  - >-
    Two members have lost their data, and without a quorum you cannot remove them. Only ${otherEtcd} has the data. Copy its
    /var/lib/etcd before you try anything.
  - >-
    Stop all members, and copy member/snap/db from ${otherEtcd} to each. On each, move /var/lib/etcd away, and run etcdutl
    snapshot restore with --data-dir /var/lib/etcd --skip-hash-check --bump-revision 1000000000 --mark-compacted, and with the
    --name, --initial-cluster and --initial-advertise-peer-urls of its unit. Then start all three. Or start ${otherEtcd} once
    with --force-new-cluster, and add the others.
repair: |
  for machine in ${etcds}; do ssh $machine systemctl stop etcd; done
  scp ${otherEtcd}:/var/lib/etcd/member/snap/db survivor.db
  members=$(for machine in ${etcds}; do echo $machine=https://$machine:2380; done | paste -s -d,)
  for machine in ${etcds}; do
    scp survivor.db $machine:
    ssh $machine "mv /var/lib/etcd /var/lib/etcd.old; etcdutl snapshot restore survivor.db --skip-hash-check --data-dir /var/lib/etcd \
      --name $machine --initial-cluster $members --initial-advertise-peer-urls https://$machine:2380 \
      --bump-revision 1000000000 --mark-compacted"
  done
  for machine in ${etcds}; do ssh $machine systemctl start --no-block etcd; done
  until kubectl get --raw /readyz; do sleep 5; done
explanation: |
  Changing etcd's membership is a write, so it needs a quorum. Once a majority has lost its data, the only way out is a
  new cluster, made from a snapshot or from the survivor's database. A database file that was copied from a data directory
  has no checksum, which is why it needs `--skip-hash-check`. Bumping the revision makes Kubernetes components discard
  their caches.
wrong:
  - {name: only restarted, run: 'for machine in ${etcds}; do ssh $machine systemctl restart --no-block etcd; done'}
