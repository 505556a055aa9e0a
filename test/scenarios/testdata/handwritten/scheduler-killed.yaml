ksim: 1
name: scheduler-killed
duration: 2m
cluster: {topology: single, install: systemd, workers: 2}
files: {admin: {dep.yaml: {from: dep.yaml}}}
steps:
  - {name: kill, at: 30s, run: fault kill kube-scheduler@cp-1}
  - {name: apply, at: 32s, run: kubectl apply -f dep.yaml}
expect:
  # systemd starts it again after 5 s; the dead one's lease is waited out for 15 s from then
  - {name: pods stay Pending, always: 'podsOf("dep").size() == 3 && podsOf("dep").all(p, !has(p.spec.nodeName))', between: [33s, 50s]}
  - {name: all are bound at once when a scheduler leads, eventually: 'podsOf("dep").size() == 3 && podsOf("dep").all(p, has(p.spec.nodeName))', between: [50s, 53s500ms]}
