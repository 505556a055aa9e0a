# Report 36 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/77081
ksim: 1
name: foreground-twice
title: An object that is deleted in the foreground twice keeps the second finalizer
params: {release: v1.14, stays: "true"}
# also: release=v1.16 stays=false
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 0}
duration: 4m
steps:
  - at: 1s
    run: |
      kubectl create serviceaccount foo
      kubectl patch serviceaccount foo -p '{"metadata": {"finalizers": ["example.com/bar"]}}'
      for i in 1 2; do
        kubectl delete serviceaccount foo --cascade=foreground --wait=false
        sleep 5
      done
      kubectl patch serviceaccount foo --type=json -p '[{"op": "remove", "path": "/metadata/finalizers/0"}]'
  - {at: 1m, run: fault kill kube-controller-manager@cp-1}
expect:
  - name: the finalizer stays
    at: 59s
    that: serviceaccounts.exists(a, a.metadata.name == "foo" && a.metadata.finalizers == ["foregroundDeletion"]) == ${stays}
  - {name: a restart removes it, finally: '!serviceaccounts.exists(a, a.metadata.name == "foo")'}
