ksim: 1
name: kubelet-02-crashloop
title: Containers that end, by the pod's restart policy
# Recorded from an exit to the next start: 0.3-1.05 s, 10.7-13.8 s, 21-29 s, 41-59 s, 82-86 s, 161-176 s, 304-324 s.
# The worker wakes at the end of the back-off times 1 to 1.5, in steps of at most 60 s times that.
duration: 14m
cluster: {topology: single, workers: 1}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: always}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", command: [sh, -c, exit 1]}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: never}
      spec: {nodeName: worker-1, restartPolicy: Never, containers: [{name: c, image: "app:1", command: [sh, -c, exit 1]}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: done}
      spec: {nodeName: worker-1, restartPolicy: OnFailure, containers: [{name: c, image: "app:1", command: [sh, -c, exit 0]}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: retried}
      spec: {nodeName: worker-1, restartPolicy: OnFailure, containers: [{name: c, image: "app:1", command: [sh, -c, exit 1]}]}
steps:
  - {name: pods come, at: 10s, run: kubectl apply -f pods.yaml}
expect:
  - {name: "the first restart comes with the next look for containers that have ended, each second", eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 1)', between: [10s400ms, 11s900ms]}
  - {name: the second 10 to 15 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 2)', between: [20s400ms, 27s]}
  - {name: the third 20 to 30 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 3)', between: [40s400ms, 57s]}
  - {name: the fourth 40 to 60 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 4)', between: [1m20s400ms, 1m57s]}
  - {name: the fifth 80 to 90 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 5)', between: [2m40s400ms, 3m27s]}
  - {name: the sixth 160 to 180 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 6)', between: [5m20s400ms, 6m27s]}
  - {name: the seventh 300 to 330 s later, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "always" && c.restarts == 7)', between: [10m20s400ms, 11m57s]}
  - {name: its phase stays Running, always: 'pods.exists(p, p.metadata.name == "always" && p.status.phase == "Running")', between: [11s, 14m]}
  - name: what it waits for stands in its status from the next sync on, 60 to 90 s later
    eventually: >-
      pods.exists(p, p.metadata.name == "always" && p.status.containerStatuses[0].state.waiting.message.startsWith("back-off
      5m0s restarting failed container=c pod=always_default("))
    between: [6m20s, 8m]
  - {name: "Never and 1 is Failed, two such looks after the exit", eventually: 'pods.exists(p, p.metadata.name == "never" && p.status.phase == "Failed")', between: [11s400ms, 12s700ms]}
  - {name: OnFailure and 0 has Succeeded, eventually: 'pods.exists(p, p.metadata.name == "done" && p.status.phase == "Succeeded")', between: [11s400ms, 12s700ms]}
  - {name: OnFailure and 1 is tried again, finally: 'pods.exists(p, p.metadata.name == "retried" && p.status.phase == "Running" && p.status.containerStatuses[0].restartCount >= 6)'}
