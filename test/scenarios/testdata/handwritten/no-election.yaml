# Two controller managers and two schedulers that all work: each makes all pods of a ReplicaSet, then too many go; each
# binds, and one of them is refused.
ksim: 1
name: no-election
duration: 90s
cluster:
  controlPlanes: 2
  workers: 2
  flags: {kube-controller-manager: {leader-elect: false}, kube-scheduler: {leader-elect: false}}
files: {admin: {dep.yaml: {from: dep.yaml}}}
steps:
  - {name: apply, at: 10s, run: kubectl apply -f dep.yaml}
  - {name: no lock, at: 1m, run: kubectl get leases -n kube-system kube-controller-manager, exit: 1, output: not found}
expect:
  - {name: all work from the start, always: 'leaders("kube-controller-manager") == ["cp-1", "cp-2"] && leaders("kube-scheduler") == ["cp-1", "cp-2"]', between: [0s, 90s]}
  - {name: pods are made twice, eventually: 'podsOf("dep").size() > 3', between: [10s, 12s]}
  - {name: and deleted again, finally: 'podsOf("dep").size() == 3 && podsOf("dep").ready().size() == 3'}
  - {name: two create and delete, finally: 'events.filter(e, e.reason == "SuccessfulCreate").size() > 3 && events.exists(e, e.reason == "SuccessfulDelete")'}
  - {name: one of two bindings fails, finally: 'events.exists(e, e.reason == "FailedScheduling" && e.message.contains("is already assigned to node"))'}
  - {name: what is bound is so for all, finally: 'podsOf("dep").all(p, p.status.conditions.exists(c, c.type == "PodScheduled" && c.status == "True"))'}
