ksim: 1
name: timeout-flag-dead
duration: 8m
cluster: {kubernetes: v1.20, topology: single, workers: 4, flags: {kube-controller-manager: {pod-eviction-timeout: 30s}}}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
expect:
  - {name: deleted by the taint's patience all the same, eventually: 'pods.exists(p, p.metadata.name == "bare" && has(p.metadata.deletionTimestamp))', between: [6m35s, 7m]}
