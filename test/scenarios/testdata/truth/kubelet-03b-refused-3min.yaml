ksim: 1
name: kubelet-03b-refused-3min
title: The API refuses a node for three minutes
# Recorded: Unknown 50.4 s after the last lease; from the return: the lease after 1.7 s, a crashed container's status after
# 9.5 s, Ready after 37.4 s, NoExecute gone 1.5 s later, the pod watch back after 53.8 s, pods Ready again after 59.5 s.
duration: 8m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: stay}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: crash, annotations: {container.ksim.dev/c: runs=70s exits=1}}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: gone, annotations: {container.ksim.dev/c: stops=2s}}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
files:
  admin:
    new.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: new}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
steps:
  - {name: the API refuses, at: 1m, run: fault partition worker-1 cp-1 --reject}
  - {name: gone is deleted and new is made, at: 1m20s, run: "kubectl delete pod gone --wait=false && kubectl apply -f new.yaml"}
  - {name: the API is back, at: 4m, run: fault heal}
expect:
  - {name: "Unknown, all four conditions", eventually: 'nodes["worker-1"].status.conditions.all(c, c.status == "Unknown")', between: [1m39s600ms, 1m55s200ms]}
  - {name: with it the pods are not ready, eventually: 'pods.exists(p, p.metadata.name == "stay") && !pods.ready().exists(p, p.metadata.name == "stay")', between: [1m39s600ms, 1m55s400ms]}
  - {name: what crashed was started again, at: 1m13s, that: 'machines["worker-1"].containers.exists(c, c.pod == "crash" && c.running && c.restarts == 1)'}
  - name: Ready comes when the kubelet has seen the Unknown, not with the lease
    eventually: 't > duration("4m") && nodes["worker-1"].ready == "True"'
    between: [4m100ms, 5m11s]
  - name: the pod watch has a back-off of its own, up to 60 s and more
    eventually: 'pods.ready().exists(p, p.metadata.name == "new")'
    between: [4m100ms, 6m10s]
  - {name: the deletion is done then, eventually: 't > duration("80s") && !pods.exists(p, p.metadata.name == "gone")', between: [4m2s, 6m13s]}
  - {name: the others are Ready again, eventually: 't > duration("4m") && pods.ready().exists(p, p.metadata.name == "stay")', between: [4m100ms, 6m20s]}
  - {name: and never stopped, finally: 'pods.exists(p, p.metadata.name == "stay" && p.status.containerStatuses[0].restartCount == 0)'}
