# A Job that waits before it replaces a failed pod still counts its other pods as active.
ksim: 1
name: active-pods-of-a-job-in-backoff
cluster: {workers: 1}
manifests:
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: batch}
    spec:
      parallelism: 3
      template: {spec: {restartPolicy: Never, containers: [{name: main, image: busybox, command: [sleep, "9999"]}]}}
steps:
  - {at: 30s, run: kubectl delete --wait=false $(kubectl get pods -o name | head -1)}
  - at: 35s
    run: kubectl get job batch -o jsonpath={.status.active} | grep -x 2
