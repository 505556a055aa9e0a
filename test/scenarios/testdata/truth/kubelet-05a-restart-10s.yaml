ksim: 1
name: kubelet-05a-restart-10s
title: A kubelet is away for ten seconds
# Recorded from the start of the new one: the lease after 0.38 s, the status after 0.57 s, the pods seen after 1.34 s; a
# container that crashed meanwhile runs again after 1.68 s. Nothing flaps.
duration: 2m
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
    metadata: {name: crash, annotations: {container.ksim.dev/c: runs=63s exits=1}}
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
  - {name: "killed, and its unit starts another after 10 s", at: 1m, run: fault kill kubelet@worker-1}
expect:
  - {name: the node stays Ready, always: 'nodes["worker-1"].ready == "True"'}
  - {name: the healthy pod too, always: 'pods.ready().exists(p, p.metadata.name == "stay")', between: [10s, 2m]}
  - {name: nobody restarts a container without it, at: 1m10s, that: '!machines["worker-1"].containers.exists(c, c.pod == "crash" && c.running)'}
  - {name: then it runs again, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "crash" && c.restarts == 1)', between: [1m11s, 1m12s200ms]}
  - {name: the others were not touched, finally: 'machines["worker-1"].containers.all(c, c.pod == "crash" || c.running && c.restarts == 0)'}
