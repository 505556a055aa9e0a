ksim: 1
name: leader-killed
duration: 3m
cluster: {controlPlanes: 3, workers: 1}
steps:
  - {name: both holders are killed, at: 30s, run: "fault kill kube-controller-manager@holder/kube-controller-manager && fault kill kube-scheduler@holder/kube-scheduler"}
  - {name: who knows, at: 1m, run: kubectl get events -n kube-system, output: "LeaderElection   lease/kube-scheduler .* became leader"}
expect:
  - {name: the record still names the dead, always: 'leases.filter(l, l.metadata.namespace == "kube-system" && l.metadata.name in ["kube-controller-manager", "kube-scheduler"]).all(l, l.spec.leaseTransitions == 0)', between: [30s, 43s]}
  - {name: nobody leads for the lease's 15 s, always: 'leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0', between: [30s100ms, 43s]}
  - {name: another controller manager, eventually: 'leaders("kube-controller-manager").size() == 1 && leases.exists(l, l.metadata.name == "kube-controller-manager" && l.spec.leaseTransitions == 1)', between: [30s100ms, 54s]}
  - {name: another scheduler, eventually: 'leaders("kube-scheduler").size() == 1 && leases.exists(l, l.metadata.name == "kube-scheduler" && l.spec.leaseTransitions == 1)', between: [30s100ms, 54s]}
  - {name: never two, never: 'leaders("kube-controller-manager").size() > 1 || leaders("kube-scheduler").size() > 1'}
  - {name: each tells of it, finally: 'events.filter(e, e.reason == "LeaderElection" && e.message.endsWith(" became leader") && e.involvedObject.kind == "Lease").size() == 4'}
  - {name: the dead are back as candidates, finally: 'pods.filter(p, p.metadata.namespace == "kube-system").all(p, p.status.containerStatuses.all(c, c.ready))'}
