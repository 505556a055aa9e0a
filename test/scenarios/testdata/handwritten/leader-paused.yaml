ksim: 1
name: leader-paused
duration: 4m
cluster: {controlPlanes: 2, workers: 1}
steps:
  - {name: pause, at: 30s, run: "fault pause kube-controller-manager@holder/kube-controller-manager --for 60s"}
  - {name: shorter than the lease, at: 30s, run: "fault pause kube-scheduler@holder/kube-scheduler --for 12s"}
expect:
  - {name: the other controller manager takes over, eventually: 'leaders("kube-controller-manager").size() == 2', between: [43s, 54s]}
  - {name: the first does not know, always: 'leaders("kube-controller-manager").size() == 2', between: [54s, 1m40s]}
  - {name: it gives up 10 s after it goes on, eventually: 'leaders("kube-controller-manager").size() == 1 && t > duration("54s")', between: [1m39s900ms, 1m42s200ms]}
  - {name: with status 1, finally: 'pods.exists(p, p.metadata.name.startsWith("kube-controller-manager") && has(p.status.containerStatuses[0].lastState.terminated) && p.status.containerStatuses[0].lastState.terminated.exitCode == 1)'}
  - {name: the scheduler keeps its lock, never: 'leases.exists(l, l.metadata.name == "kube-scheduler" && l.spec.leaseTransitions > 0)'}
