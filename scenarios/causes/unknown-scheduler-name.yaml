ksim: 1
cause: unknown-scheduler-name
title: The new pods of ${app} wait for the scheduler ${scheduler}, which does not run in this cluster
topics: [scheduling]
level: intermediate
complaint: rollout-stuck
touches: [scheduling, app]
vary: {scheduler: [kube-scheduler, bin-packing, volcano]}
steps:
  - name: somebody names a scheduler in the pod template
    run: |
      kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"schedulerName": "${scheduler}"}}}}'
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: Pending}
  - {run: kubectl -n kube-system get pods -l component=kube-scheduler, shows: 'kube-scheduler.* Running'}
  - run: kubectl -n ${namespace} get pods -o custom-columns=NAME:.metadata.name,NODE:.spec.nodeName,SCHEDULER:.spec.schedulerName
    shows: '<none> +${scheduler}'
hints:
  - The new pods are Pending and have no events, so no scheduler has looked at them. Does another new pod get a node?
  - The scheduler works. Compare the YAML of a pending pod with that of a running one.
  - The pod template has schedulerName ${scheduler}. Remove that field, or set it to default-scheduler.
repair: |
  kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"schedulerName": "default-scheduler"}}}}'
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  Each scheduler handles only the pods whose `schedulerName` is its own, and the standard one is called
  `default-scheduler`. Nothing checks that the named scheduler exists. A Pending pod with a `FailedScheduling` event does
  not fit anywhere; one without any event has not been seen by a scheduler.
wrong:
  - {name: the pending pods are deleted, run: 'kubectl -n ${namespace} delete pods --field-selector status.phase=Pending'}
