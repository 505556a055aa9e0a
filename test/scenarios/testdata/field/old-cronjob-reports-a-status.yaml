# Up to v1.30, the SawCompletedJob Event says "status" where later releases say "condition".
ksim: 1
name: old-cronjob-reports-a-status
cluster: {topology: single, workers: 1, kubernetes: v1.30}
duration: 3m
steps:
  - run: kubectl create cronjob tick --image=busybox:1.36 --schedule='* * * * *' -- true
  - at: 100s
    run: kubectl get events --field-selector reason=SawCompletedJob
    output: 'status: Complete'
expect:
  - {name: a Job has run, finally: 'pods.size() > 0'}
