ksim: 1
cause: workers-left-cordoned
title: The workers were cordoned for maintenance and never uncordoned
topics: [scheduling]
level: beginner
complaint: pods-missing
touches: [scheduling, app]
steps:
  - {name: a maintenance script stops halfway, run: 'kubectl cordon ${workers}'}
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: Pending}
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedScheduling', shows: were unschedulable}
  - {run: kubectl get nodes, shows: SchedulingDisabled}
hints:
  - The new pods are Pending. kubectl describe pod says why.
  - The scheduler finds the nodes unschedulable. Look at the STATUS column of kubectl get nodes.
  - Run kubectl uncordon for every worker.
repair: |
  kubectl uncordon ${workers}
explanation: |
  `kubectl cordon` and `kubectl drain` mark a node as unschedulable. Its pods keep running, so nobody notices until a new
  pod is needed. The mark is part of the Node object and survives a reboot. End all maintenance with `kubectl uncordon`.
wrong:
  - {name: only one worker is uncordoned, run: 'kubectl uncordon ${otherWorker}'}
