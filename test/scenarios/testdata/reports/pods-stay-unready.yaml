# Report 1 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/88964
ksim: 1
name: pods-stay-unready
title: A node is cut off for four minutes, and its pods are never ready again
# differs: a race inside the kubelet of v1.15 to v1.17.0 is not modelled
cluster: {kubernetes: v1.17, controlPlanes: 1, workers: 2}
duration: 10m
steps:
  - {at: 1s, run: "kubectl create deployment web --image=nginx; kubectl scale deployment web --replicas=6"}
  - {name: the interface goes down, at: 30s, run: fault isolate worker-1}
  - {name: and comes up, at: 4m38s, run: fault heal}
expect:
  - {name: the node is lost, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m, 1m30s]}
  - {name: it is back, finally: 'nodes["worker-1"].ready == "True"'}
  - name: pods with ready containers are not ready
    finally: pods.on("worker-1").running().size() > pods.on("worker-1").ready().size()
