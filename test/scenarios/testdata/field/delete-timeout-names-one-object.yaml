# kubectl delete stops waiting at the first object that outlasts the timeout, and does not blame those after it.
ksim: 1
name: delete-timeout-names-one-object
cluster: {controlPlanes: 1, workers: 0}
steps:
  - run: |
      kubectl create configmap a
      kubectl create configmap b
      kubectl patch configmap a -p '{"metadata":{"finalizers":["example.com/hold"]}}'
  - run: kubectl delete configmap a b --timeout=3s 2>&1 >/dev/null
    exit: 1
    output: '^error: timed out waiting for the condition on configmaps/a\s*$'
