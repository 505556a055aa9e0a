ksim: 1
name: lose-disk
title: A member that comes back without its data may not join under its old name
level: advanced
duration: 8m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1, install: systemd}
traffic:
  - {name: writes, api: write, every: 1s}
steps:
  - {name: etcd-2 loses its disk, at: 1m, run: "fault crash etcd-2 && fault lose-disk etcd-2"}
  - {name: it starts again, at: 2m, run: fault start etcd-2}
expect:
  - {name: two of three keep the quorum, always: etcd.quorum, between: [1m5s, 8m]}
  - {name: the empty member never catches up, never: 't > duration("2m") && etcd.members["etcd-2"].applied > 10'}
  - {name: writes go on, finally: 'traffic["writes"].up'}
