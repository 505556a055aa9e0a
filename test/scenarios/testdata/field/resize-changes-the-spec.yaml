# The subresource resize changes the CPU and memory in the spec of a pod, and nothing else.
# Source: pkg/registry/core/pod/strategy.go ResizeStrategy; seen with kube-apiserver v1.34.3.
ksim: 1
name: resize-changes-the-spec
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Pod
    metadata: {name: p}
    spec:
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 100m}}}]
      nodeSelector: {nowhere: node}
    END
- {after: 1s, run: 'kubectl patch pod p --subresource resize -p ''{"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":"200m"}}}]}}'''}
- {after: 1s, run: 'kubectl get pod p -o jsonpath=''[{.spec.containers[0].resources.requests.cpu}]''', output: '\[200m\]'}
- after: 1s
  run: kubectl patch pod p --subresource resize -p '{"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":null}}}]}}'
  exit: 1
  output: resource requests cannot be removed
expect: [{name: the steps above hold, finally: 'true', steady: true}]
