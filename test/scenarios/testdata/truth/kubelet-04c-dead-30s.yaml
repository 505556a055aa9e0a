ksim: 1
name: kubelet-04c-dead-30s
title: The old connection of a node never works again
# Recorded: nothing passes for 30 s, and the old connections stay dead; the kubelet gives its own up 45 s after the last
# byte, 4.9 s after the return, and everything goes on over another: a new pod is Ready 1.4 s later. Here the silence
# lasts longer than those 45 s, which ends the connection in the same way.
duration: 4m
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
  - {name: nothing passes, at: 1m, run: fault partition worker-1 cp-1}
  - {name: gone is deleted and new is made, at: 1m20s, run: "kubectl delete pod gone --wait=false && kubectl apply -f new.yaml"}
  - {name: healed, at: 2m, run: fault heal}
expect:
  - {name: the silence is noticed, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m39s600ms, 1m55s200ms]}
  - {name: what crashed was started again, at: 1m13s, that: 'machines["worker-1"].containers.exists(c, c.pod == "crash" && c.running && c.restarts == 1)'}
  - name: a dial is under way, and the first that gets through serves all
    eventually: 'pods.ready().exists(p, p.metadata.name == "new")'
    between: [2m250ms, 2m3s]
  - {name: the other stops, eventually: 't > duration("80s") && !pods.exists(p, p.metadata.name == "gone")', between: [2m2s, 2m5s500ms]}
  - {name: Ready at the next tick, eventually: 't > duration("2m") && nodes["worker-1"].ready == "True"', between: [2m, 2m13s]}
