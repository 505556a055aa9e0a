ksim: 1
name: kubelet-04a-cut-30s
title: A node is silently cut off for half a minute
# Recorded from the healing: the lease after 0.03 s, for what was held flows again; a new pod Ready after 0.4 s, a deletion
# begun at once.
duration: 3m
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
  - {name: cut, at: 1m, run: fault partition worker-1 cp-1}
  - {name: gone is deleted and new is made, at: 1m20s, run: "kubectl delete pod gone --wait=false && kubectl apply -f new.yaml"}
  - {name: healed, at: 1m30s, run: fault heal}
expect:
  - {name: the node stays Ready, always: 'nodes["worker-1"].ready == "True"'}
  - {name: what crashed was started again, at: 1m13s, that: 'machines["worker-1"].containers.exists(c, c.pod == "crash" && c.running && c.restarts == 1)'}
  - {name: nothing arrives meanwhile, at: 1m29s, that: 'machines["worker-1"].containers.exists(c, c.pod == "gone" && c.running)'}
  - {name: then the new pod starts at once, eventually: 'pods.ready().exists(p, p.metadata.name == "new")', between: [1m30s250ms, 1m30s800ms]}
  - {name: and the other stops, eventually: 't > duration("80s") && !pods.exists(p, p.metadata.name == "gone")', between: [1m32s, 1m33s300ms]}
