# v1.17 to v1.19 hold two objects: what v1.16 looks at, and what v1.20 does.
ksim: 1
name: locks-of-v117
duration: 90s
cluster: {kubernetes: v1.17, controlPlanes: 2, workers: 1}
steps:
  - {name: the annotation, at: 10s, run: kubectl get endpoints -n kube-system kube-scheduler -o yaml, output: 'control-plane.alpha.kubernetes.io/leader: .{"holderIdentity":"cp-[12]_.*"leaseDurationSeconds":15,"acquireTime":.*"renewTime":.*"leaderTransitions":0}'}
  - {name: the lease, at: 11s, run: kubectl get lease -n kube-system kube-scheduler, output: "kube-scheduler +cp-"}
  - {name: kill, at: 30s, run: fault kill kube-scheduler@holder/kube-scheduler}
  - {name: both again, at: 60s, run: kubectl get endpoints -n kube-system kube-scheduler -o yaml, output: '"leaderTransitions":1}'}
expect:
  - {name: another, eventually: 'leaders("kube-scheduler").size() == 1 && leases.exists(l, l.metadata.name == "kube-scheduler" && l.spec.leaseTransitions == 1)', between: [43s, 54s]}
  - {name: both tell, finally: 'events.filter(e, e.reason == "LeaderElection" && e.involvedObject.name == "kube-scheduler" && e.involvedObject.kind == "Endpoints").size() == 2 && events.filter(e, e.reason == "LeaderElection" && e.involvedObject.name == "kube-scheduler" && e.involvedObject.kind == "Lease").size() == 2'}
