ksim: 1
name: kubelet-06b-reboot-60s
title: A node loses power for a minute
# Recorded from the start of the new kubelet: the lease after 0.46 s, Ready after 0.6 s, containers after 1.8 s, pods Ready
# after 2.0 s, with an init container of 1 s, which runs again, after 3.8 s; restartPolicy Never: Failed after 2.6 s.
duration: 4m
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: stay}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: never}
    spec: {nodeName: worker-1, restartPolicy: Never, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: init, annotations: {container.ksim.dev/first: runs=1s}}
    spec:
      nodeName: worker-1
      initContainers: [{name: first, image: "app:1"}]
      containers: [{name: c, image: "app:1"}]
steps:
  - {name: off, at: 1m, run: fault crash worker-1}
  - {name: on, at: 2m, run: fault start worker-1}
  - name: the kubelet runs
    when: t > duration("2m") && machines["worker-1"].processes.exists(p, p == "kubelet")
    run: kubectl get nodes
  - {name: the node is Ready at once, when: 'nodes["worker-1"].ready == "True"', timeout: 1500ms, run: kubectl get pods}
  - {name: the pod follows, when: 'pods.ready().exists(p, p.metadata.name == "stay")', timeout: 3s, run: kubectl get pods}
  - {name: the other has to be initialized again, when: 'pods.ready().exists(p, p.metadata.name == "init")', timeout: 3500ms, run: kubectl get pods}
expect:
  - {name: Unknown, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m39s600ms, 1m55s200ms]}
  - {name: no pod goes, never: pods.terminating().size() > 0}
  - {name: the same pods with one more restart, finally: 'pods.filter(p, p.metadata.name in ["stay", "init"]).all(p, p.status.containerStatuses[0].restartCount == 1 && p.status.containerStatuses[0].lastState.terminated.exitCode == 255)'}
  - {name: the init container ran again, finally: 'pods.exists(p, p.metadata.name == "init" && p.status.initContainerStatuses[0].restartCount == 1)'}
  - {name: Never is Failed, finally: 'pods.exists(p, p.metadata.name == "never" && p.status.phase == "Failed")'}
  - {name: the reboot was told, finally: 'events.exists(e, e.reason == "Rebooted")'}
