ksim: 1
name: kubelet-03a-refused-30s
title: The API refuses a node for half a minute
# Recorded from the return: the lease after 6.6 s, a deletion learnt after 9.0 s and a new pod Ready after 9.4 s; the node
# never lost its Ready, and a container that crashed meanwhile ran again after 0.9 s.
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
  - {name: the API refuses, at: 1m, run: fault partition worker-1 cp-1 --reject}
  - {name: gone is deleted and new is made, at: 1m20s, run: "kubectl delete pod gone --wait=false && kubectl apply -f new.yaml"}
  - {name: the API is back, at: 1m30s, run: fault heal}
expect:
  - {name: the node stays Ready, always: 'nodes["worker-1"].ready == "True"'}
  - {name: what crashed was started again (0.9 s), at: 1m13s, that: 'machines["worker-1"].containers.exists(c, c.pod == "crash" && c.running && c.restarts == 1)'}
  - name: which the API learns at the status manager's next look, each 10 s
    eventually: 'pods.exists(p, p.metadata.name == "crash" && p.status.containerStatuses[0].restartCount == 1)'
    between: [1m30s, 1m40s200ms]
  - {name: the kubelet does not know of the deletion, at: 1m30s, that: 'machines["worker-1"].containers.exists(c, c.pod == "gone" && c.running)'}
  - name: the pod watch is back after its back-off of up to 26 s times 2
    eventually: 'pods.ready().exists(p, p.metadata.name == "new")'
    between: [1m30s300ms, 2m22s]
  - name: and the deletion with it, and 2 s for the container to stop
    eventually: 't > duration("80s") && !pods.exists(p, p.metadata.name == "gone")'
    between: [1m32s, 2m25s]
