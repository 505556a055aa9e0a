ksim: 1
name: quorum-in-an-election
title: etcd has a quorum while it elects a leader, and API servers that answer late are ready
params: {topology: stacked, install: kubeadm}
# also: topology=external install=systemd
cluster: {topology: "${topology}", install: "${install}", controlPlanes: 3, workers: 1}
duration: 5m
steps:
  - {name: an election, at: 30s, run: "fault crash etcd/leader"}
  - {name: a majority is lost, at: 2m, run: "fault isolate etcd/leader"}
  - {name: it is back, at: 3m, run: fault heal}
expect:
  - {name: two of three members live, always: etcd.quorum, between: [0s, 2m]}
  - {name: a moment without a leader, eventually: 'etcd.leader == ""', between: [30s, 32s]}
  - {name: the other API servers answer, always: 'api.ready.filter(s, api.ready[s]).size() >= 2', between: [0s, 2m]}
  - {name: one of three is none, never: etcd.quorum, between: [2m1ms, 3m]}
  - {name: two again, always: etcd.quorum, between: [3m1ms, 5m]}
