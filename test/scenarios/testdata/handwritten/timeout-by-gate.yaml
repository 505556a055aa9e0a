ksim: 1
name: timeout-by-gate
duration: 8m
cluster: {kubernetes: v1.15, topology: single, workers: 4, flags: {kube-controller-manager: {pod-eviction-timeout: 2m, feature-gates: "TaintBasedEvictions=false"}}}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - name: late
    at: 5m
    run: |
      cat > late.yaml <<X
      apiVersion: v1
      kind: Pod
      metadata: {name: late}
      spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
      X
      kubectl apply -f late.yaml
expect:
  - {name: deleted 2m after the last heartbeat, eventually: 'pods.exists(p, p.metadata.name == "bare" && has(p.metadata.deletionTimestamp))', between: [2m50s, 3m15s]}
  - {name: no taint, never: 'has(nodes["worker-1"].spec.taints) && nodes["worker-1"].spec.taints.exists(t, t.effect == "NoExecute")'}
