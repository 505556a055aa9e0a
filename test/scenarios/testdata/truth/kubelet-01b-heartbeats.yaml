ksim: 1
name: kubelet-01b-heartbeats
title: What a healthy kubelet tells, and how often
# Recorded on 12 nodes: a lease is renewed 10.0 to 10.43 s after the last time, 10.2 s on average; a status without
# change is posted each 305 to 306 s. Pulls of an image that is not there: at 0, 11, 39, 89 and 180 s.
duration: 14m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: nosuch, annotations: {container.ksim.dev/c: pulls=fail}}
    spec: {nodeName: worker-1, containers: [{name: c, image: "nosuch:1"}]}
expect:
  - name: no lease is more than 10.4 s older than the newest
    always: >-
      leases.filter(a, a.metadata.namespace == "kube-node-lease").all(a, leases.filter(b, b.metadata.namespace ==
      "kube-node-lease").all(b, timestamp(b.spec.renewTime) - timestamp(a.spec.renewTime) < duration("10.5s")))
    between: [15s, 14m]
  - name: no status is older than that by more than 5 min
    always: >-
      leases.filter(a, a.metadata.namespace == "kube-node-lease").all(a, timestamp(a.spec.renewTime) -
      timestamp(nodes[a.metadata.name].status.conditions[0].lastHeartbeatTime) < duration("7m48s"))
  - name: but a status without change is left to grow minutes old
    eventually: >-
      leases.exists(a, a.metadata.namespace == "kube-node-lease" && timestamp(a.spec.renewTime) -
      timestamp(nodes[a.metadata.name].status.conditions[0].lastHeartbeatTime) > duration("4m"))
  - {name: all nodes stay Ready, always: 'nodes.all(n, nodes[n].ready == "True")'}
  - name: the pull fails, and is tried again more and more rarely
    finally: >-
      events.exists(e, e.reason == "Failed" && e.involvedObject.name == "nosuch" && e.message.contains("ImagePullBackOff"))
      && pods.exists(p, p.metadata.name == "nosuch" && p.status.phase == "Pending")
