ksim: 1
name: etcd-logs
title: What etcd logs of a dead peer and of a slow disk, as kubectl and crictl show it
level: advanced
duration: 3m
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: a leader is elected
    at: 30s
    run: kubectl logs -n kube-system etcd-cp-1
    output: '"msg":"raft.node: [0-9a-f]+ elected leader [0-9a-f]+ at term \d+"'
  - {name: a member dies, at: 40s, run: fault crash cp-3}
  - name: it is probed in vain
    at: 70s
    run: kubectl logs -n kube-system etcd-cp-1 --tail 2
    output: '"level":"warn".*"msg":"prober detected unhealthy status","round-tripper-name":"ROUND_TRIPPER_RAFT_MESSAGE"'
  - name: the runtime has the same log
    at: 71s
    on: cp-1
    run: crictl logs --tail 2 $(crictl ps --name etcd -q)
    output: '"msg":"prober detected unhealthy status"'
  - {name: a disk is slow, at: 80s, run: fault slow-disk cp-1 1500ms}
  - name: it says so
    at: 2m
    on: cp-1
    run: crictl logs $(crictl ps --name etcd -q)
    output: '"msg":"slow fdatasync","took":"[\d.]+s","expected-duration":"1s"'
expect:
  - {name: two of three are enough, finally: etcd.quorum}
