ksim: 1
cause: budget-allows-nothing
title: The PodDisruptionBudget of ${app} demands all ${replicas} of its pods
topics: [upgrades]
level: beginner
source: https://kubernetes.io/docs/tasks/run-application/configure-pdb/
complaint: drain-stuck
touches: [app, "${worker}"]
steps:
  - name: somebody tightens the budget
    run: |
      kubectl patch pdb ${app} -n ${namespace} --type=merge -p '{"spec": {"maxUnavailable": null, "minAvailable": ${replicas}}}'
evidence:
  - {run: 'kubectl drain ${worker} --ignore-daemonsets --dry-run=server --timeout=5s', shows: disruption budget}
  - {run: 'kubectl get pdb,deployment -n ${namespace}', shows: "${replicas} +N/A +0 "}
hints:
  - >-
    Try the drain yourself, with --ignore-daemonsets --dry-run=server --timeout=10s. Which pod cannot be evicted, and why?
    Without --dry-run, the node stays cordoned until you uncordon it.
  - kubectl get pdb -n ${namespace} shows how many disruptions are allowed. Compare the budget with the number of replicas.
  - Lower minAvailable, or replace it with maxUnavailable 1, or run one more replica.
repair: |
  kubectl patch pdb ${app} -n ${namespace} --type=merge -p '{"spec": {"minAvailable": null, "maxUnavailable": 1}}'
explanation: |
  A drain evicts pods, and the API server refuses an eviction that would leave fewer ready pods than a PodDisruptionBudget demands. If
  `minAvailable` equals the number of replicas, that is every eviction, and the drain retries forever. `maxUnavailable: 1` stays right
  when the number of replicas changes.
wrong:
  - {name: the budget is deleted, run: 'kubectl delete pdb ${app} -n ${namespace}'}
