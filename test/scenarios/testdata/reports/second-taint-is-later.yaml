# Report 4 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/101599
ksim: 1
name: second-taint-is-later
title: The NoExecute taint follows the NoSchedule taint only at a later check
cluster: {kubernetes: v1.19, controlPlanes: 1, workers: 2}
duration: 2m
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: hasty}
    spec:
      nodeName: worker-1
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
      containers: [{name: web, image: nginx}]
steps:
  - {at: 10s, run: fault crash worker-1}
  - name: a few seconds lie between the taints
    at: 1m30s
    run: |
      kubectl get node worker-1 -o json |
        jq '.spec.taints | map({(.effect): (.timeAdded | fromdate)}) | add | .NoExecute - .NoSchedule'
    output: '^([5-9]|10)$'
expect:
  - {name: the pod is deleted, eventually: 'pods.on("worker-1").terminating().size() == 1', between: [45s, 1m10s]}
