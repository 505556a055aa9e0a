ksim: 1
name: kubelet-09-force-deleted-while-cut
title: Pods are deleted while their node is cut off
# Recorded: refused for 40 s; the pod watch came back 45.6 s after the healing. Until then the containers of pods deleted by
# force ran on, then they got 2 s, though they would not stop; graceful deletions got their whole grace period from then.
duration: 5m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: forced, annotations: {container.ksim.dev/c: stops=never}}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: graceful, annotations: {container.ksim.dev/c: stops=never}}
    spec: {nodeName: worker-1, terminationGracePeriodSeconds: 20, containers: [{name: c, image: "app:1"}]}
steps:
  - {name: refused, at: 1m, run: fault partition worker-1 cp-1 --reject}
  - {name: deleted, at: 1m5s, run: "kubectl delete pod forced --force --grace-period=0 && kubectl delete pod graceful --wait=false"}
  - {name: healed, at: 1m40s, run: fault heal}
  - name: the kubelet has heard of it
    when: 'events.exists(e, e.reason == "Killing" && e.involvedObject.name == "graceful")'
    timeout: 65s
    run: |
      sleep 3
      ssh worker-1 crictl ps | grep forced && exit 1
      sleep 15
  - {name: the whole grace period runs from then, run: "kubectl get pod graceful"}
  - {name: and no longer, run: "sleep 4 && kubectl get pod graceful", exit: 1}
expect:
  - {name: the forced pod's object is gone, at: 1m6s, that: 'pods.all(p, p.metadata.name != "forced")'}
  - {name: its container runs on, always: 'machines["worker-1"].containers.exists(c, c.pod == "forced" && c.running)', between: [10s, 1m40s]}
  - {name: until 2 s after the watch is back, eventually: 't > duration("1m") && !machines["worker-1"].containers.exists(c, c.pod == "forced" && c.running)', between: [1m42s, 2m45s]}
