# Nobody answers for a minute: both give up after 10 s, the scheduler after 5 s more for its release, with status 1.
# Their successors are strangers to the old records and wait 15 s from when they see them.
ksim: 1
name: api-gone
duration: 4m
cluster: {topology: single, workers: 1}
steps:
  - {name: the API server stops answering, at: 30s, run: fault pause kube-apiserver@cp-1 --for 60s}
expect:
  - {name: the controller manager exits, eventually: 'leaders("kube-controller-manager").size() == 0', between: [40s, 42s100ms]}
  - {name: the scheduler exits, eventually: 'leaders("kube-scheduler").size() == 0', between: [45s, 47s200ms]}
  - {name: nobody leads before the lease has passed once more, always: 'leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0', between: [47s200ms, 1m45s]}
  - {name: a new controller manager leads, eventually: 'leaders("kube-controller-manager") == ["cp-1"] && t > duration("1m")', between: [1m45s, 1m51s]}
  - {name: a new scheduler leads, eventually: 'leaders("kube-scheduler") == ["cp-1"] && t > duration("1m")', between: [1m45s, 2m30s]}
  - {name: each left with status 1, finally: 'pods.filter(p, p.metadata.name in ["kube-controller-manager-cp-1", "kube-scheduler-cp-1"]).all(p, p.status.containerStatuses[0].restartCount >= 1 && p.status.containerStatuses[0].lastState.terminated.exitCode == 1)'}
  - {name: no node was given up, never: '["cp-1", "worker-1"].exists(n, nodes[n].ready != "True")'}
