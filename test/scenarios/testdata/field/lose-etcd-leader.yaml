# What fails comes back, although another machine leads etcd or holds the lock by then.
ksim: 1
name: lose-etcd-leader
params: {fail: etcd/leader holder/kube-scheduler}
cluster: {topology: stacked-3-two-balancers}
steps:
  - {name: parts fail, at: 1m, run: 'for it in ${fail}; do fault crash $it; down="$it $down"; sleep 1m; done'}
  - {name: the parts come back, run: 'for it in $down; do fault start $it; sleep 1m; done'}
  - {name: the leader is cut off, run: fault isolate etcd/leader; sleep 30}
  - {name: and can be reached again, run: fault heal etcd/leader; sleep 2m}
expect:
  - {name: two machines were off at once, eventually: 'machines.filter(m, !machines[m].up).size() == 2'}
  - {name: every machine is on again, finally: 'machines.all(m, machines[m].up)'}
  - {name: every API server answers again, finally: 'api.ready.all(m, api.ready[m])'}
