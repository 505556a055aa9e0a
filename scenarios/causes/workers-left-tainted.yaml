ksim: 1
cause: workers-left-tainted
title: A taint from finished maintenance keeps new pods off all workers
topics: [scheduling]
level: beginner
complaint: pods-missing
touches: [scheduling, app]
vary: {taint: [maintenance, kernel-update, patching]}
steps:
  - {name: a maintenance script stops before it cleans up, run: 'kubectl taint nodes ${workers} ${taint}=done:NoSchedule'}
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: Pending}
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedScheduling', shows: untolerated taint}
  - {run: 'kubectl describe nodes | grep -E "^(Name|Taints):"', shows: '${taint}=done:NoSchedule'}
hints:
  - The new pods are Pending. kubectl describe pod says why.
  - kubectl describe node shows a node's taints. Control plane nodes normally have one, and workers have none.
  - Remove the taint from every worker, with kubectl taint nodes NAME ${taint}-
repair: |
  kubectl taint nodes ${workers} ${taint}-
explanation: |
  A `NoSchedule` taint keeps away new pods that do not tolerate it, and leaves running pods alone. Unlike a cordon, it
  does not show in `kubectl get nodes`. A toleration would help one application, but every other pod would still be
  locked out, so remove a taint that has served its purpose.
wrong:
  - {name: the workers are uncordoned, run: 'kubectl uncordon ${workers}'}
