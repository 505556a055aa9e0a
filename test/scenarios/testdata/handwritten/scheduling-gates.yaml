# A gated pod is nobody's until its last gate is gone; meanwhile it may be given a narrower choice of nodes, no new gate.
ksim: 1
name: scheduling-gates
duration: 1m30s
cluster: {install: systemd, topology: single, workers: [{name: w1}, {name: w2}]}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: gated}
    spec:
      schedulingGates: [{name: example.com/a}, {name: example.com/b}]
      containers: [{name: c, image: nginx}]
steps:
  - {name: the start does not wait for it, at: 5s, run: kubectl get pod gated, output: 'SchedulingGated +0 +\d+s'}
  - name: no new gate
    at: 10s
    run: |
      kubectl patch pod gated --type=json \
        -p '[{"op": "add", "path": "/spec/schedulingGates/-", "value": {"name": "example.com/c"}}]'
    exit: 1
    output: only deletion is allowed
  - name: a narrower choice
    at: 20s
    run: |
      kubectl patch pod gated -p '{"spec": {"nodeSelector": {"kubernetes.io/hostname": "w2"}}}'
      kubectl patch pod gated --type=json -p '[{"op": "remove", "path": "/spec/schedulingGates/0"}]'
  - name: the last gate
    at: 1m
    run: |
      kubectl patch pod gated --type=json -p '[{"op": "remove", "path": "/spec/schedulingGates/0"}]'
expect:
  - {name: it is scheduled when its last gate goes, eventually: 'pods.on("w2").running().size() == 1', between: [1m, 1m5s]}
  - {name: and nobody complained before, never: 'events.exists(e, e.reason == "FailedScheduling")'}
