ksim: 1
cause: overlapping-budgets
title: Two PodDisruptionBudgets select the pods of ${app}
topics: [upgrades]
level: intermediate
source: https://kubernetes.io/docs/concepts/scheduling-eviction/api-eviction/
complaint: drain-stuck
touches: [app, "${worker}"]
vary: {secondBudget: [platform-default, min-one-pod]}
steps:
  - name: another team adds a budget of its own
    run: kubectl create pdb ${secondBudget} -n ${namespace} --selector app=${app} --min-available 1
evidence:
  - {run: 'kubectl drain ${worker} --ignore-daemonsets --dry-run=server --timeout=5s', shows: more than one PodDisruptionBudget}
  - {run: 'kubectl describe pdb -n ${namespace} | grep -e ^Name: -e ^Selector:', shows: "${secondBudget}"}
hints:
  - >-
    Try the drain yourself, with --ignore-daemonsets --dry-run=server --timeout=10s. Which pod cannot be evicted, and why?
    Without --dry-run, the node stays cordoned until you uncordon it.
  - Each budget in ${namespace} allows a disruption. Which pods does each of them select?
  - A pod may belong to only one budget. Delete ${secondBudget}.
repair: |
  kubectl delete pdb ${secondBudget} -n ${namespace}
explanation: |
  The API server does not combine budgets. If more than one selects a pod, it refuses to evict that pod with status 500, even if each
  would allow it. Nothing warns you when the second budget is created, and `kubectl get pdb` looks healthy.
wrong:
  - {name: both budgets are deleted, run: 'kubectl delete pdb --all -n ${namespace}'}
