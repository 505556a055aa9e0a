# A Job's back-off begins when the pod's sidecar has ended, which here takes the whole grace period.
# Source: getFinishTimeFromContainers in pkg/controller/job/backoff_utils.go
ksim: 1
name: job-backoff-after-sidecar
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      echo '{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {template: {spec: {restartPolicy: Never,
        initContainers: [{name: s, image: busybox, restartPolicy: Always, command: [sleep, "9999"]}],
        containers: [{name: c, image: busybox, command: ["false"]}]}}}}' | kubectl create -f -
      kubectl wait job j --for jsonpath={.status.failed}=1 --timeout 2m
  - {run: "sleep 5; kubectl get pods -o name | wc -l", output: '^1\s*$'}
  - {run: "sleep 10; kubectl get pods -o name | wc -l", output: '^2\s*$'}
