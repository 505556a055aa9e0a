ksim: 1
name: 13-etcd-even-odd
title: How many members may die
# Recorded for 1 to 7 members: 0, 0, 1, 1, 2, 2 and 3 kills of the leader survived.
params: {members: 5, survived: 2}
duration: 3m
cluster: {topology: external, install: systemd, controlPlanes: 1, etcd: "${members}", workers: 0}
steps: # once there is no majority there is no leader either, and nobody more to kill
  - {name: the leader dies, at: 30s, run: fault crash etcd/leader}
  - {name: the next, at: 50s, run: fault crash etcd/leader, exit: any}
  - {name: and the next, at: 70s, run: fault crash etcd/leader, exit: any}
  - {name: and that one, at: 90s, run: fault crash etcd/leader, exit: any}
expect:
  - name: one more than it survives
    finally: 'etcd.members.filter(m, !etcd.members[m].up).size() == ${survived} + 1'
  - {name: nothing can be written, finally: '!etcd.quorum && etcd.leader == ""'}
