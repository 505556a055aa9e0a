ksim: 1
name: etcd-leader-kill
duration: 3m
cluster: {topology: external, etcd: 3, controlPlanes: 2, workers: 1}
traffic: [{name: w, api: write, every: 50ms}]
steps:
  - {name: kill, at: 1m, run: fault kill etcd@etcd/leader}
  - {name: no leader, when: 'etcd.leader == ""', timeout: 5s, run: echo lost}
  - {name: new leader, when: 'etcd.leader != ""', timeout: 5s, run: echo found}
expect:
  - {name: outage, finally: 'traffic["w"].longestOutage > duration("800ms") && traffic["w"].longestOutage < duration("4s")'}
