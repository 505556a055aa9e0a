# The controller manager cannot renew its Lease without its two bindings, and the scheduler cannot bind pods without its ClusterRoleBinding.
# Source: the log lines are those of v1.34.3 with a user who has no permissions.
ksim: 1
name: components-without-their-roles
cluster: {kubernetes: v1.34, topology: single, workers: 1}
steps:
  - {at: 5s, run: kubectl delete clusterrolebinding system:kube-scheduler}
  - {at: 10s, run: kubectl run web --image=nginx}
  - {at: 30s, run: kubectl get pod web, output: Pending}
  - at: 35s
    run: kubectl delete clusterrolebinding system:kube-controller-manager; kubectl -n kube-system delete rolebinding system::leader-locking-kube-controller-manager
  - at: 90s
    run: kubectl -n kube-system logs kube-controller-manager-cp-1
    output: 'error retrieving resource lock kube-system/kube-controller-manager: .* is forbidden'
