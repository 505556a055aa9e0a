ksim: 1
name: 02-node-reboot
title: A node is away for two minutes
# Recorded: back after 124 s; nothing deleted, the same pods Ready 1 s after the return, NoExecute off 3.6 s after it.
duration: 5m
cluster: {topology: single, install: systemd, workers: 6}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
steps:
  - {name: worker-1 loses power, at: 30s, run: fault crash worker-1}
  - {name: it boots, at: 2m10s, run: fault start worker-1} # for 20 to 30 s
expect:
  - {name: Unknown, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [69s600ms, 85s200ms]}
  - {name: nobody is deleted, never: 'pods.terminating().size() > 0 || podsOf("web").size() != 8'}
  - name: the node is back, and its pods with it (1 s after it)
    eventually: 't > duration("130s") && nodes["worker-1"].ready == "True" && podsOf("web").ready().size() == 8'
    between: [2m31s500ms, 2m45s]
  - {name: the taints go at the monitor's next look, eventually: 't > duration("130s") && !has(nodes["worker-1"].spec.taints)', between: [2m30s500ms, 2m47s]}
  - {name: "the same pods, restarted", finally: 'podsOf("web").on("worker-1").all(p, p.status.containerStatuses[0].restartCount == 1)'}
  - {name: "and only those", finally: 'podsOf("web").filter(p, p.spec.nodeName != "worker-1").all(p, p.status.containerStatuses[0].restartCount == 0)'}
