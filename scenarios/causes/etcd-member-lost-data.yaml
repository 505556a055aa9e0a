ksim: 1
cause: etcd-member-lost-data
title: The etcd member on ${etcd} has lost its data directory, and the others do not let it rejoin
topics: [etcd]
level: intermediate
source: https://github.com/etcd-io/etcd/issues/11410
complaint: control-plane-degraded
clusters: [external]
touches: [etcd, "${etcd}"]
steps:
  - {name: the member's data disk is replaced, run: 'ssh ${etcd} "systemctl stop etcd; rm -rf /var/lib/etcd/member; reboot"', exit: any}
  - {name: the machine is back, after: 1m, run: 'ssh ${etcd} true'}
evidence:
  - {run: 'for machine in ${etcds}; do echo $machine $(ssh $machine systemctl is-active etcd); done', shows: '${etcd} activating'}
  - {run: 'ssh ${etcd} journalctl -u etcd | grep fatal | tail -1', shows: already been bootstrapped}
hints:
  - etcd runs as a systemd service on machines of its own. Which member is down, and what does its journal say?
  - The member on ${etcd} has lost its data, so it cannot come back under its old ID. Remove it, and add a new one.
  - >-
    Run etcdctl member remove, then etcdctl member add ${etcd} --peer-urls=https://${etcd}:2380. On ${etcd}, stop etcd,
    empty its data directory, and set --initial-cluster-state=existing in /etc/systemd/system/etcd.service. Then run
    systemctl daemon-reload, and start etcd.
repair: |
  export ETCDCTL_ENDPOINTS=https://${otherEtcd}:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
  export ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
  ssh ${etcd} "systemctl stop etcd; rm -rf /var/lib/etcd/member"
  etcdctl member remove $(etcdctl member list | grep ', ${etcd},' | cut -d, -f1)
  etcdctl member add ${etcd} --peer-urls=https://${etcd}:2380
  ssh ${etcd} "sed -i 's/cluster-state=new/cluster-state=existing/' /etc/systemd/system/etcd.service"
  ssh ${etcd} "systemctl daemon-reload; systemctl start etcd"
explanation: |
  A member without data tries to found the cluster again, and the others reply that it has already been bootstrapped. It
  no longer knows which writes it acknowledged, so it must join as a new member. Remove the old one first. A fourth
  member would raise the quorum to three while only two are up, so etcd refuses to add one, and answers "unhealthy cluster".
wrong:
  - {name: only restarted, run: 'ssh ${etcd} systemctl restart etcd'}
