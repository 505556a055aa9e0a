ksim: 1
cause: controller-manager-lease-forbidden
title: A cleanup of RBAC took the controller manager's own permissions away
topics: [control-plane]
level: advanced
source: https://kubernetes.io/docs/reference/access-authn-authz/rbac/#auto-reconciliation
complaint: lease-not-renewed
touches: [controller-manager]
steps:
  - name: somebody empties two bindings, and keeps the API server from restoring them
    run: |
      for binding in clusterrolebinding/system:kube-controller-manager rolebinding/system::leader-locking-kube-controller-manager; do
        kubectl -n kube-system annotate $binding rbac.authorization.kubernetes.io/autoupdate=false --overwrite
        kubectl -n kube-system patch $binding --type=json -p '[{"op": "remove", "path": "/subjects"}]'
      done
      sleep 60
evidence:
  - {run: 'kubectl logs -n kube-system kube-controller-manager-${controlPlane} --tail=2', shows: forbidden}
  - run: kubectl get clusterrolebinding system:kube-controller-manager system:kube-scheduler -o wide
    shows: ClusterRole/system:kube-controller-manager
hints:
  - Find the Lease that is not renewed, and read the log of the component that should hold it.
  - The controller manager may not do its work. Which ClusterRoleBinding should allow it? Compare it with the scheduler's.
  - Add the user system:kube-controller-manager to the ClusterRoleBinding of the same name.
repair: |
  for binding in clusterrolebinding/system:kube-controller-manager rolebinding/system::leader-locking-kube-controller-manager; do
    kubectl -n kube-system set subject $binding --user=system:kube-controller-manager
    kubectl -n kube-system annotate $binding rbac.authorization.kubernetes.io/autoupdate=true --overwrite
  done
  sleep 60
explanation: |
  The control plane's components are users like any other, and get their permissions through RBAC. "Forbidden" names the user, the verb
  and the resource, and `kubectl auth can-i --as` repeats the question. An API server restores the default roles and bindings when it
  starts, except those whose annotation `rbac.authorization.kubernetes.io/autoupdate` is `false`.

  The RoleBinding `system::leader-locking-kube-controller-manager` in `kube-system` was emptied, too. With that one alone, the controller
  manager would hold its Lease and still be unable to work.
wrong:
  - {name: the pods are deleted, run: kubectl delete pods -n kube-system -l component=kube-controller-manager}
  - name: every user becomes an administrator
    run: kubectl create clusterrolebinding everybody --clusterrole=cluster-admin --group=system:authenticated
