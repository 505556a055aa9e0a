ksim: 1
name: locks-of-v111
duration: 90s
cluster: {kubernetes: v1.11, controlPlanes: 2, workers: 1}
steps:
  - {name: kill, at: 30s, run: "fault kill kube-scheduler@holder/kube-scheduler && fault kill kube-controller-manager@holder/kube-controller-manager"}
  - {name: no lease, at: 60s, run: kubectl get endpoints -n kube-system kube-controller-manager -o yaml, output: '"leaderTransitions":1}'}
expect:
  - {name: another takes the annotation, eventually: 'leaders("kube-scheduler").size() == 1 && t > duration("31s")', between: [43s, 54s]}
  - {name: no lease, never: 'leases.exists(l, l.metadata.namespace == "kube-system")'}
  - {name: holder follows the annotation, eventually: 'leaders("kube-controller-manager") == [holder("kube-controller-manager")] && t > duration("31s")', between: [43s, 54s]}
