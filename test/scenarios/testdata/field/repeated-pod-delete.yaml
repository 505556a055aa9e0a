# A repeated delete of a pod applies its propagation policy, unless a grace period is running and the delete does not shorten it.
ksim: 1
name: repeated-pod-delete
cluster: {topology: single, workers: 1}
steps:
  - run: kubectl run a --image nginx; kubectl run b --image nginx
  - {after: 20s, run: fault crash worker-1}
  - name: the garbage collector is stopped, so that its finalizers stay
    on: cp-1
    run: mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root
  - after: 30s
    on: admin
    run: |
      again() { kubectl delete pod "$@" --wait=false > /dev/null 2>&1; kubectl get pod $1 -o jsonpath='{.metadata.finalizers}'; }
      again a --cascade=foreground; again a --cascade=orphan; again a --cascade=orphan --grace-period 10
    output: '^\["foregroundDeletion"\]\["foregroundDeletion"\]\["orphan"\]$'
  - run: again b --force --cascade=foreground; again b --cascade=orphan
    output: '^\["foregroundDeletion"\]\["orphan"\]$'
  - {run: again a --force, exit: 1, output: not found}
