ksim: 1
name: kube-vip-balances
title: With lb_enable, a third of the new connections go to a dead node until its check has failed
duration: 40s
cluster: {topology: external, controlPlanes: 3, etcd: 1, workers: 1, loadBalancer: {kind: kube-vip, balance: true}}
traffic: [{name: users, api: read, every: 200ms, timeout: 1s}]
steps:
  - at: 10s
    run: '[ $(ssh lb hostname) = cp-1 ] && fault crash cp-2 || fault crash cp-1'
expect:
  - {name: some requests fail for 10 to 15 s, finally: 'traffic["users"].failed >= 14 && traffic["users"].failed <= 28'}
  - {name: the others succeed, finally: 'traffic["users"].longestOutage < duration("1s")'}
