ksim: 1
name: daemonset
duration: 16m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: fluentd}]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - name: new
    at: 3m
    run: |
      cat > late.yaml <<X
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: late}
      spec:
        selector: {matchLabels: {app: late}}
        template: {metadata: {labels: {app: late}}, spec: {containers: [{name: c, image: x}]}}
      X
      kubectl apply -f late.yaml
  - {name: cordon, at: 8m, run: "kubectl cordon worker-2; kubectl delete pod -l app=agent --wait=false"}
  - {name: back, at: 11m, run: fault start worker-1}
expect:
  - {name: stays, always: 'podsOf("agent").on("worker-1").size() == 1 && podsOf("agent").on("worker-1").terminating().size() == 0', between: [10s, 8m]}
  - {name: none for the lost node, always: 'podsOf("late").on("worker-1").size() == 0', between: [3m, 11m]}
  - {name: deleted and stuck, always: 'podsOf("agent").on("worker-1").size() == 1', between: [8m, 11m]}
  - {name: all, finally: 'podsOf("agent").ready().size() == 3 && podsOf("late").ready().size() == 3'}
