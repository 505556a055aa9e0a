# A real grep finds the keys in an etcd snapshot. ksim's snapshots have no bytes, so grep must say that instead of finding nothing.
ksim: 1
name: grep-in-a-snapshot
cluster: {topology: single, workers: 0}
steps:
  - {at: 1s, on: cp-1, run: grep -c kube-system /var/lib/etcd/member/snap/db, exit: 2, output: not modelled by ksim}
