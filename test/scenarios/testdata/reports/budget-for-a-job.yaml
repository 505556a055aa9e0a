# Report 24 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/129625
ksim: 1
name: budget-for-a-job
title: A budget with maxUnavailable cannot count a Job's pods, and so blocks a drain until they end
cluster: {kubernetes: v1.32, controlPlanes: 1, workers: 1}
duration: 3m
steps:
  - at: 1s
    run: |
      kubectl create job work --image=busybox -- sleep 90
      kubectl create pdb work --selector=job-name=work --max-unavailable=0
      sleep 15; kubectl describe pdb work
    output: 'CalculateExpectedPodCountFailed .*Failed to calculate the number of expected pods: jobs.batch does not implement the scale subresource'
  - {run: kubectl drain worker-1, output: drained}
expect:
  - {name: the pod is not evicted while it runs, always: 'pods.on("worker-1").ready().size() == 1', between: [15s, 90s]}
  - {name: the Job has finished, finally: 'jobs.all(j, j.status.succeeded == 1)'}
