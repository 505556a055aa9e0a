ksim: 1
cause: etcd-member-disabled
title: etcd on ${etcd} was stopped and disabled for maintenance, and never started again
topics: [etcd]
level: beginner
complaint: control-plane-degraded
clusters: [external]
touches: [etcd, "${etcd}"]
steps:
  - {name: somebody stops a member for maintenance, run: 'ssh ${etcd} systemctl disable --now etcd'}
evidence:
  - {run: 'ssh ${otherControlPlane} grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml', shows: 'etcd-servers=.*${etcd}'}
  - {run: 'for machine in ${etcds}; do echo $machine $(ssh $machine systemctl is-active etcd); done', shows: inactive}
  - {run: 'ssh ${etcd} systemctl status etcd | head -3', shows: 'etcd.service; disabled'}
hints:
  - etcd does not run in pods here. The API server's flag --etcd-servers names its machines.
  - Log in to each etcd machine, and ask systemd about the service etcd.
  - On ${etcd}, etcd is stopped and disabled. Run systemctl enable --now etcd there.
repair: |
  ssh ${etcd} systemctl enable --now etcd
explanation: |
  Two of three members are a quorum, so the cluster works and `kubectl` shows nothing wrong. But the next failure would
  stop it. A member that still has its data only needs to be started, and catches up from the leader. `systemctl start`
  lasts until the next reboot; `enable` makes it permanent.
wrong:
  - {name: only started, run: 'ssh ${etcd} systemctl start etcd'}
