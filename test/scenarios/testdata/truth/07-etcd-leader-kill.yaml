ksim: 1
name: 07-etcd-leader-kill
title: etcd's leader is killed, twice
# Recorded: the first write after 0.89 to 1.74 s (median 1.24 of 100), the new leader 0.02 s earlier.
duration: 2m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1}
traffic:
  - {name: writes, api: write, every: 50ms}
steps:
  - {name: the leader is killed, at: 30s, run: fault kill etcd@etcd/leader}
  - {name: the next one too, at: 1m, run: fault kill etcd@etcd/leader}
expect:
  - name: 10 to 19 ticks without a heartbeat, and a round of votes (0.88 to 1.72)
    eventually: 't > duration("30.1s") && etcd.leader != ""'
    between: [30s870ms, 31s950ms]
  - {name: and again, eventually: 't > duration("60.1s") && etcd.leader != ""', between: [60s870ms, 61s950ms]}
  - name: new writes go through as soon as there is a leader (0.89 to 1.74)
    finally: traffic["writes"].longestOutage > duration("870ms") && traffic["writes"].longestOutage < duration("2.05s")
  - {name: "all sent before are lost, 20 a second", finally: 'traffic["writes"].failed >= 34 && traffic["writes"].failed <= 80'}
  - {name: one election each, finally: 'etcd.members.all(m, etcd.members[m].up && etcd.members[m].term == etcd.term)'}
