# An eviction, a binding and a token request are creates, which a terminating namespace forbids. Drain waits for the namespace's deletion.
ksim: 1
name: subresources-in-a-terminating-namespace
cluster: {topology: single, workers: 1}
duration: 90s
steps:
  - {at: 1s, run: "kubectl create namespace x; sleep 1; kubectl -n x run p --image nginx"}
  - {at: 10s, run: kubectl delete namespace x --wait=false}
  - at: 11s
    run: kubectl -n x create token default 2>&1 || true
    output: serviceaccounts "default" is forbidden. unable to create new content in namespace x
  - at: 12s
    run: kubectl drain worker-1 --force --ignore-daemonsets 2>&1
    output: (?s)error when evicting pod "p" from terminating namespace "x".*pods "p" is forbidden.*node/worker-1 drained
