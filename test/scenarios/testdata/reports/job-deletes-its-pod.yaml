# Report 28 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/74848
ksim: 1
name: job-deletes-its-pod
title: A Job with restartPolicy OnFailure deletes its pod when it gives up
cluster: {kubernetes: v1.22, controlPlanes: 1, workers: 1}
duration: 3m
steps:
  - at: 1s
    run: |
      kubectl create job work --image=busybox --dry-run=client -o json -- sh -c 'exit 1' |
        jq '.spec.backoffLimit = 3 | .spec.template.spec.restartPolicy = "OnFailure"' | kubectl create -f -
  - {at: 2m30s, run: kubectl describe job work, output: BackoffLimitExceeded}
expect:
  - {name: it is always the same pod, always: 'pods.on("worker-1").size() <= 1'}
  - {name: its container restarts, eventually: 'pods.on("worker-1").exists(p, p.status.containerStatuses.exists(c, c.restartCount == 2))'}
  - {name: the pod is gone, finally: 'pods.on("worker-1").size() == 0'}
