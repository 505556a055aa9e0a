# Report 25 of docs/trials/reports.md: https://github.com/rancher/system-upgrade-controller/issues/78
ksim: 1
name: drain-until-forced
title: A drain waits for a budget until the pod is deleted by force
cluster: {kubernetes: v1.18, controlPlanes: 1, workers: 1}
duration: 2m
steps:
  - {at: 1s, run: "kubectl create deployment web --image=nginx; kubectl create pdb web --selector=app=web --min-available=1"}
  - at: 20s
    run: |
      (sleep 32; kubectl delete pod -l app=web --force --grace-period=0) &
      kubectl drain worker-1 --force --ignore-daemonsets --delete-local-data 2>&1
    output: '(?s)(error when evicting pod "web-[\w-]+" \(will retry after 5s\): Cannot evict pod as it would violate.*){7}node/worker-1 (evicted|drained)'
expect:
  - {name: the node is empty, finally: 'podsOf("web").on("worker-1").size() == 0'}
