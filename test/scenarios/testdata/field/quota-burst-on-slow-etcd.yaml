# Requests that compete for one quota do not run into the time limit of the quota evaluation while etcd answers.
ksim: 1
name: quota-burst-on-slow-etcd
cluster: {topology: stacked-3, workers: 3}
duration: 2m
steps:
  - at: 1s
    run: |
      kubectl create quota pods --hard=pods=100
      kubectl create deployment web --image=nginx --replicas=0
  - at: 10s
    run: |
      fault slow-disk role/control-plane 100ms
      kubectl scale deployment web --replicas=100
  - {at: 110s, run: kubectl get pods --no-headers | wc -l, output: ^100}
