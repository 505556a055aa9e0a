# Without a leader, etcd before v3.5.10 fails a write after 7 s with an error that the API server does not retry.
ksim: 1
name: old-etcd-reports-its-deadline
duration: 30s
cluster: {kubernetes: v1.28, controlPlanes: 3, workers: 0, loadBalancer: false}
steps:
  - {at: 10s, run: fault crash cp-2 cp-3}
  - {at: 20s, run: kubectl create configmap a, exit: 1, output: code = Unknown desc = context deadline exceeded}
