ksim: 1
name: ha-04b-external-etcd-follower-lost
title: A follower of external etcd is lost
# Recorded: none of 1197 requests fails, the longest gap is 0.36 s.
duration: 4m
cluster: {topology: external, controlPlanes: 3, etcd: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 200ms}
  - {name: reads, api: read, every: 200ms}
steps:
  - {name: etcd-1 is not to lead, at: 5s, run: fault pause etcd@etcd-1 --for 3s}
  - {name: it is killed and back soon, at: 1m, run: fault kill etcd@etcd-1}
  - {name: it loses power, at: 2m, run: fault crash etcd-1}
  - {name: and is back, at: 2m40s, run: fault start etcd-1}
expect:
  - {name: no election, always: 'etcd.leader != ""', between: [30s, 4m]}
  - {name: the API servers do not notice, always: 'api.ready.all(m, api.ready[m])', between: [30s, 2m]}
  - name: one that is silent holds a third of the requests until the kernels give its connections up, 10 s later
    always: 'traffic["writes"].up && traffic["reads"].up'
    between: [2m21s, 4m]
  - {name: nor do their users, always: 'traffic["writes"].up && traffic["reads"].up', between: [30s, 2m]}
