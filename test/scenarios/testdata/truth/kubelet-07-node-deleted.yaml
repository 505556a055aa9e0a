ksim: 1
name: kubelet-07-node-deleted
title: The object of a healthy node is deleted
# Recorded from the deletion: its lease and mirror pods go at once; PodGC fails and deletes its pods after 57 s (quarantine
# 40 s, period 20 s), which gives their containers 2 s. The Node does not come back until its kubelet is restarted: then
# it is registered after 0.5 s, with the mirror pods 0.08 s later, Ready after 0.8 s, and has a lease only 10.5 s later.
duration: 7m
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          topologySpreadConstraints:
            - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "app:1"}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
files:
  worker-1:
    /etc/kubernetes/manifests/st.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: st}
      spec: {containers: [{name: c, image: "app:1"}]}
steps:
  - {name: deleted, at: 1m, run: kubectl delete node worker-1}
  - {name: the kubelet is killed and started after 10 s, at: 5m, run: fault kill kubelet@worker-1}
expect:
  - {name: its lease goes, at: 1m2s, that: 'leases.all(l, l.metadata.name != "worker-1")'}
  - {name: and the mirror pod, at: 1m2s, that: 'pods.all(p, p.metadata.name != "st-worker-1")'}
  - {name: its container runs on, always: 'machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running && c.restarts == 0)', between: [15s, 7m]}
  - {name: the pods stay for the quarantine, always: 'pods.exists(p, p.metadata.name == "bare" && !has(p.metadata.deletionTimestamp))', between: [15s, 1m39s]}
  - {name: then they go, eventually: 't > duration("1m") && pods.all(p, p.metadata.name != "bare")', between: [1m40s, 2m1s]}
  - {name: and their containers, eventually: 't > duration("1m") && !machines["worker-1"].containers.exists(c, c.pod == "bare" && c.running)', between: [1m40s, 2m3s500ms]}
  - {name: the other node takes over, eventually: 'podsOf("web").on("worker-2").ready().size() == 2', between: [1m40s250ms, 2m2s]}
  - {name: the node stays away, always: '!("worker-1" in nodes)', between: [1m1s, 5m10s]}
  - {name: until its kubelet is new, eventually: 't > duration("5m") && nodes["worker-1"].ready == "True"', between: [5m10s400ms, 5m11s]}
  - {name: with it the mirror pod, eventually: 't > duration("5m") && pods.exists(p, p.metadata.name == "st-worker-1")', between: [5m10s400ms, 5m11s]}
  - {name: the lease comes a round later, eventually: 't > duration("5m") && leases.exists(l, l.metadata.name == "worker-1")', between: [5m20s200ms, 5m21s200ms]}
