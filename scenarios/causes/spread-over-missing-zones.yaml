ksim: 1
cause: spread-over-missing-zones
title: The new pods of ${app} must be spread by a label that no node has
topics: [scheduling]
level: advanced
complaint: rollout-stuck
touches: [scheduling, app]
steps:
  - name: somebody copies a rule about zones from an old manifest
    run: |
      kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"topologySpreadConstraints": [{
        "topologyKey": "failure-domain.beta.kubernetes.io/zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "${app}"}}}]}}}}'
evidence:
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedScheduling', shows: missing required label}
  - {run: 'kubectl -n ${namespace} get deployment ${app} -o yaml | grep " topologyKey"', shows: failure-domain}
  - {run: kubectl get nodes -l failure-domain.beta.kubernetes.io/zone, shows: No resources found}
hints:
  - The new pods are Pending, although the workers have room. Read the scheduler's event to its end.
  - Which label does each topology spread constraint of the pod use? Do the nodes have it?
  - >-
    No node has the label failure-domain.beta.kubernetes.io/zone. Remove that constraint from the Deployment, or change
    it to ScheduleAnyway.
repair: |
  kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"topologySpreadConstraints": [{
    "topologyKey": "failure-domain.beta.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule", "$patch": "delete"}]}}}}'
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  A topology spread constraint with `DoNotSchedule` rules out every node that lacks its `topologyKey`. Zone labels come
  from a cloud provider or an administrator; kubeadm sets none. This key is also deprecated in favour of
  `topology.kubernetes.io/zone`. With `ScheduleAnyway`, spreading is a preference that never blocks a pod.
wrong:
  - {name: the pending pods are deleted, run: 'kubectl -n ${namespace} delete pods --field-selector status.phase=Pending'}
