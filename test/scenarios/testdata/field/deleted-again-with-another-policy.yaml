# The propagation policy of a second delete counts, too: it changes the finalizers of an object that is already being
# deleted (apiserver pkg/registry/generic/registry/store.go Delete), and the garbage collector acts on them.
ksim: 1
name: deleted-again-with-another-policy
cluster: {controlPlanes: 1, workers: 1}
duration: 1m
steps:
  - at: 1s
    run: |
      kubectl create deployment web --image=nginx
      kubectl patch deployment web -p '{"metadata": {"finalizers": ["example.com/keep"]}}'
      sleep 5; kubectl delete deployment web --wait=false
  - {at: 20s, run: kubectl delete deployment web --cascade=foreground --wait=false}
expect:
  - {name: the first delete leaves the ReplicaSet, at: 19s, that: replicasets.size() == 1}
  - {name: the second one takes it, finally: 'replicasets.size() == 0 && deployments[0].metadata.finalizers == ["example.com/keep"]'}
