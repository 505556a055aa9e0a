# Report 27 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/90550
ksim: 1
name: deadline-of-a-recreated-job
title: A Job that is deleted and created again misses its deadline
params: {release: v1.14.6, left: 1}
# also: release=v1.22.12 left=0
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 2m
files:
  admin:
    /root/job.yaml: |
      apiVersion: batch/v1
      kind: Job
      metadata: {name: work}
      spec:
        activeDeadlineSeconds: 40
        template:
          spec:
            restartPolicy: Never
            containers: [{name: work, image: busybox, command: [sleep, "120"]}]
steps:
  - {at: 1s, run: kubectl create -f /root/job.yaml}
  - {at: 20s, run: "kubectl delete job work; kubectl create -f /root/job.yaml"}
expect:
  - {name: it runs on after its deadline, finally: 'podsOf("work").running().size() == ${left}'}
