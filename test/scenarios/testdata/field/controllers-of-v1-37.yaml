# Changes of the StatefulSet and node lifecycle controllers in v1.37, according to its source.
ksim: 1
name: controllers-of-v1-37
cluster: {kubernetes: v1.37, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 3
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "nginx:1.25"}]}}
steps:
  - name: a rollback replaces the broken pod, although maxUnavailable is used up
    run: |
      kubectl set image sts/db db=nginx:1.999
      sleep 60
      kubectl set image sts/db db=nginx:1.25
      kubectl rollout status sts/db --timeout 2m
  - name: an update with OnDelete completes
    run: |
      kubectl patch sts db -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'
      kubectl set env sts/db A=b
      sleep 5
      kubectl delete pod -l app=db
      sleep 30
      test "$(kubectl get sts db -o jsonpath={.status.currentRevision})" = "$(kubectl get sts db -o jsonpath={.status.updateRevision})"
  - {at: 5m, run: fault skew-clock worker-1 -- -20m; fault crash worker-2}
expect:
  - {name: a node that renews its Lease with an older time stays Ready, always: 'nodes["worker-1"].ready == "True"'}
  - {name: a lost node is still noticed, eventually: 'nodes["worker-2"].ready == "Unknown"', between: [5m35s, 6m5s]}
