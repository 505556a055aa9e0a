ksim: 1
cause: node-selector-matches-nothing
title: The new pods of ${app} ask for the label ${key}=${value}, which no node has
topics: [scheduling]
level: beginner
complaint: rollout-stuck
touches: [scheduling, app]
vary: {key: [pool, nodegroup], value: [frontend, general, web]}
steps:
  - name: somebody copies a node selector from another cluster
    run: |
      kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"nodeSelector": {"${key}": "${value}"}}}}}'
evidence:
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedScheduling', shows: node affinity/selector}
  - {run: 'kubectl -n ${namespace} describe deployment ${app} | grep Node-Selectors', shows: '${key}=${value}'}
  - {run: 'kubectl get nodes -l ${key}=${value}', shows: No resources found}
hints:
  - The new pods are Pending. kubectl describe pod says why.
  - Compare the pod's Node-Selectors with kubectl get nodes --show-labels.
  - No node has the label ${key}=${value}. Remove the nodeSelector from the Deployment, or label the workers.
repair: |
  kubectl -n ${namespace} patch deployment ${app} --type=json -p '[{"op": "remove", "path": "/spec/template/spec/nodeSelector"}]'
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  A `nodeSelector` is a requirement: the scheduler considers only the nodes that have all its labels. If there is none,
  the pod stays Pending, and the rolling update waits for it while the old pods serve users. The `FailedScheduling`
  event counts the nodes that each rule has excluded.
wrong:
  - {name: the pending pods are deleted, run: 'kubectl -n ${namespace} delete pods --field-selector status.phase=Pending'}
  - name: the pods are pinned to one node
    run: |
      kubectl -n ${namespace} patch deployment ${app} \
        -p '{"spec": {"template": {"spec": {"nodeSelector": {"${key}": null, "kubernetes.io/hostname": "${worker}"}}}}}'
