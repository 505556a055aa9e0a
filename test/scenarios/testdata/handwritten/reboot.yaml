ksim: 1
name: reboot
duration: 6m
cluster: {topology: stacked, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      nodeName: worker-1
      containers: [{name: c, image: nginx}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: nn}
    spec:
      nodeName: worker-1
      restartPolicy: Never
      containers: [{name: c, image: nginx}]
steps:
  - {name: r, at: 1m, run: "fault reboot worker-1 --for 124s"}
expect:
  - {name: unknown, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m39s, 2m]}
  - {name: nothing deleted, never: 'pods.terminating().size() > 0'}
  - {name: same pod, finally: 'pods.ready().exists(p, p.metadata.name == "p" && p.status.containerStatuses[0].restartCount == 1)'}
  - {name: never restarts, finally: 'pods.exists(p, p.metadata.name == "nn" && (p.status.phase == "Failed" || p.status.phase == "Succeeded"))'}
  - {name: rebooted event, finally: 'events.exists(e, e.reason == "Rebooted")'}
  - {name: taints away, finally: '!has(nodes["worker-1"].spec.taints)'}
