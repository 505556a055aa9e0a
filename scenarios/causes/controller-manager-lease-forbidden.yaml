ksim: 1
cause: controller-manager-lease-forbidden
title: A cleanup of RBAC took the controller manager's own permissions away
topics: [control-plane]
level: advanced
source: https://kubernetes.io/docs/reference/access-authn-authz/rbac/#auto-reconciliation
complaint: lease-not-renewed
touches: [controller-manager]
steps:
  - name: somebody empties a binding, and keeps the API server from restoring it
    run: |
      kubectl annotate clusterrolebinding system:kube-controller-manager rbac.authorization.kubernetes.io/autoupdate=false --overwrite
      kubectl patch clusterrolebinding system:kube-controller-manager --type=json -p '[{"op": "remove", "path": "/subjects"}]'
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
  kubectl set subject clusterrolebinding system:kube-controller-manager --user=system:kube-controller-manager
  kubectl annotate clusterrolebinding system:kube-controller-manager rbac.authorization.kubernetes.io/autoupdate=true --overwrite
  sleep 60
explanation: |
  The control plane's components are users like any other, and get their permissions through RBAC. "Forbidden" names the user, the verb
  and the resource, and `kubectl auth can-i --as` repeats the question. An API server restores the default roles and bindings when it
  starts, except those whose annotation `rbac.authorization.kubernetes.io/autoupdate` is `false`.
wrong:
  - {name: the pods are deleted, run: kubectl delete pods -n kube-system -l component=kube-controller-manager}
  - name: every user becomes an administrator
    run: kubectl create clusterrolebinding everybody --clusterrole=cluster-admin --group=system:authenticated
