# Up to v1.20, a CronJob that has missed more than 100 starts never runs again.
# Source: getRecentUnmetScheduleTimes in pkg/controller/cronjob/utils.go, v1.20
ksim: 1
name: old-cronjob-gives-up
cluster: {topology: single, workers: 1, kubernetes: v1.20}
steps:
  - {at: 1s, run: "kubectl create cronjob c --image busybox --schedule '* * * * *' -- true; kubectl patch cronjob c -p 'spec: {suspend: true}'"}
  - {at: 105m, run: "kubectl patch cronjob c -p 'spec: {suspend: false}'"}
  - {at: 107m, run: kubectl get jobs, output: No resources found}
  - {run: kubectl get events, output: FailedNeedsStart}
