# The CronJob controller of v1.20 polls, so it notices a jump of its clock within 10 seconds.
ksim: 1
name: polled-cronjob-and-clock-jump
cluster: {kubernetes: v1.20, controlPlanes: 1, workers: 1}
steps:
  - run: kubectl create cronjob nightly --image busybox --schedule '0 1 * * *' -- true
  - {at: 30s, run: fault skew-clock cp-1 1h}
  - {at: 45s, run: kubectl get jobs | grep nightly}
