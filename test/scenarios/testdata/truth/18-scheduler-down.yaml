ksim: 1
name: 18-scheduler-down
title: Nobody binds pods
# Recorded: pods made meanwhile stay Pending until a new scheduler has waited for the old one's lock, 17.2 s after its start,
# and are Ready 1 s later.
duration: 3m
cluster: {topology: single, workers: 6}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
steps:
  - {name: the scheduler is killed for good, at: 1m, on: cp-1, run: "fault kill kube-scheduler@cp-1 && mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/"}
  - {name: two more pods, after: 2s500ms, run: kubectl scale deployment web --replicas 10}
  - {name: a scheduler again, at: 1m43s, on: cp-1, run: mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/}
expect:
  - {name: they wait, always: 'podsOf("web").size() == 10 && podsOf("web").pending().size() == 2', between: [1m4s, 1m58s]}
  - name: until the lock of the dead has run out (17.2 after the start)
    eventually: 't > duration("1m") && leaders("kube-scheduler").size() == 1'
    between: [1m58s, 2m3s]
  - {name: then they run at once, eventually: 'podsOf("web").ready().size() == 10', between: [1m58s200ms, 2m4s500ms]}
