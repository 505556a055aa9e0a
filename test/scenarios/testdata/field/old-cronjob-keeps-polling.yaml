# Up to v1.20, the CronJob controller tries again every 10s, and records no Event if the concurrency policy forbids a Job.
# Source: syncOne in pkg/controller/cronjob/cronjob_controller.go, v1.21
ksim: 1
name: old-cronjob-keeps-polling
cluster: {topology: single, workers: 1, kubernetes: v1.20}
steps:
  - at: 1s
    run: |
      kubectl create quota q --hard=count/jobs.batch=0
      kubectl create cronjob c --image busybox --schedule '* * * * *' -- sleep 3600
      kubectl patch cronjob c -p 'spec: {concurrencyPolicy: Forbid}'
  - {at: 12m30s, run: kubectl delete quota q}
  - {at: 12m42s, run: kubectl get jobs, output: 'c-\d+ '}
  - {at: 15m, run: "echo found $(kubectl get events | grep -c JobAlreadyActive)", output: found 0}
