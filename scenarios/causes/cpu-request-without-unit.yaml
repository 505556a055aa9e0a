ksim: 1
cause: cpu-request-without-unit
title: The new pods of ${app} request ${cpu} CPUs instead of ${cpu}m
topics: [scheduling]
level: beginner
complaint: rollout-stuck
touches: [scheduling, app]
vary: {cpu: ["150", "200", "250"]}
steps:
  - name: somebody raises the CPU request and forgets the unit
    run: kubectl -n ${namespace} set resources deployment ${app} --requests=cpu=${cpu}
evidence:
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedScheduling', shows: Insufficient cpu}
  - {run: 'kubectl -n ${namespace} describe deployment ${app} | grep -A2 Requests', shows: 'cpu: +${cpu}$'}
  - {run: 'kubectl describe node ${otherWorker} | grep -A1 Allocatable', shows: 'cpu: +4$'}
hints:
  - The new pods are Pending. kubectl describe pod says why.
  - Compare what a new pod requests with what an old one requests, and with what a node has.
  - A request of ${cpu} means ${cpu} whole CPUs. Set it to ${cpu}m, for example with kubectl set resources.
repair: |
  kubectl -n ${namespace} set resources deployment ${app} --requests=cpu=${cpu}m
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  The scheduler places a pod only on a node that has room for its requests, no matter how idle the node is. CPU is
  counted in whole processors, and the suffix `m` means thousandths. A LimitRange with a maximum would have rejected
  these pods with a clearer message.
wrong:
  - {name: the pending pods are deleted, run: 'kubectl -n ${namespace} delete pods --field-selector status.phase=Pending'}
