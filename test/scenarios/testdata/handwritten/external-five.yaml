ksim: 1
name: external
duration: 8m
cluster:
  topology: external
  install: kubeadm
  controlPlanes: 3
  etcd: 5
  workers: 2
  zones: [a, b]
  loadBalancer: {check: /readyz, inter: 3s, fall: 2, rise: 1, timeout: 35s}
traffic:
  - {name: writes, api: write, every: 200ms}
  - {name: reads, api: read, every: 200ms, timeout: 3s}
steps:
  - {name: leader dies, at: 1m, run: fault crash etcd/leader}
  - {name: another, at: 2m, run: fault crash etcd/leader}
  - {name: third, at: 3m, run: fault crash etcd/leader}
  - {name: all up, at: 5m, run: fault start etcd-1 etcd-2 etcd-3 etcd-4 etcd-5, exit: any}
expect:
  - {name: five, at: 0s, that: 'etcd.members.size() == 5 && etcd.quorum && etcd.leader.startsWith("etcd-")'}
  - {name: one down is fine, at: 1m50s, that: 'etcd.quorum && etcd.leader != "" && traffic["writes"].up'}
  - {name: two down is fine, at: 2m50s, that: 'etcd.quorum && etcd.leader != "" && traffic["writes"].up'}
  - {name: three is not, always: '!etcd.quorum && etcd.leader == ""', between: [3m05s, 5m]}
  - {name: writes fail, at: 4m, that: '!traffic["writes"].up && !traffic["reads"].up'}
  - {name: outage, finally: 'traffic["writes"].longestOutage > duration("2m") && traffic["writes"].longestOutage < duration("3m")'}
  - {name: all members, finally: 'etcd.members.all(m, etcd.members[m].up) && etcd.quorum'}
  - {name: same cluster, always: 'etcd.members.size() == 5'}
  - {name: nobody evicted, never: pods.terminating().size() > 0}
  - {name: api back, finally: 'api.ready.all(m, api.ready[m])'}
