ksim: 1
name: sched-down
duration: 5m
cluster: {topology: single, install: systemd, workers: 2}
files: {admin: {dep.yaml: {from: dep.yaml}}}
steps:
  - {name: pause, at: 30s, run: "fault pause kube-scheduler@cp-1 --for 60s"}
  - {name: apply, at: 40s, run: kubectl apply -f dep.yaml}
expect:
  - {name: pending, at: 1m20s, that: 'podsOf("dep").pending().size() == 3 && podsOf("dep").all(p, !has(p.spec.nodeName))'}
  - {name: then bound, finally: 'podsOf("dep").ready().size() == 3'}
