ksim: 1
cause: quota-requires-limits
title: A ResourceQuota on memory limits rejects the pods of ${app}, which have no limit
topics: [scheduling]
level: intermediate
complaint: pods-missing
touches: [app, admission]
steps:
  - {name: the namespace gets a generous quota, run: 'kubectl -n ${namespace} create quota memory --hard=limits.memory=32Gi'}
evidence:
  - {run: 'kubectl -n ${namespace} describe deployment ${app} | grep -A5 Conditions', shows: 'ReplicaFailure +True'}
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=FailedCreate | tail -2', shows: must specify limits.memory}
  - {run: 'kubectl -n ${namespace} describe resourcequota', shows: '^limits.memory'}
hints:
  - The missing pods are not even Pending; they do not exist. Which object creates them, and what do its events say?
  - The quota is far from used up. Read the message again. What does it demand of every new pod?
  - >-
    Give all containers in ${namespace} a memory limit, also those of ${backend}. A LimitRange with a default does that
    for every new pod.
repair: |
  kubectl apply -f - <<END
  apiVersion: v1
  kind: LimitRange
  metadata: {name: default-limits, namespace: ${namespace}}
  spec: {limits: [{type: Container, default: {memory: 1Gi}, defaultRequest: {memory: 64Mi}}]}
  END
  kubectl -n ${namespace} rollout restart deployment ${app}
  kubectl -n ${namespace} rollout status deployment ${app}
check:
  - name: a quota still limits the memory of the pods
    when: >-
      resourcequotas.exists(q, q.metadata.namespace == "${namespace}" &&
        ["limits.memory", "requests.memory", "memory"].exists(name, name in q.spec.hard && q.status.?used[?name].orValue("0") != "0"))
    timeout: 10s
    run: ":"
  - name: a pod of ${backend} is deleted
    run: kubectl -n ${namespace} delete pod ${backend}-1 --timeout=2m
  - name: the quota admits a new pod of ${backend}
    when: podsOf("${namespace}/${backend}").ready().size() >= 2
    timeout: 3m
    run: ":"
explanation: |
  A quota on `limits.memory` can only be enforced if every container has such a limit, so the API server rejects pods
  without one. The ReplicaSet gets that error, and you see it only in its events. It retries with growing pauses, so
  pods may take minutes to appear after the repair unless you start a rollout. Create a LimitRange with defaults together
  with every such quota.

  Limits for ${app} alone are half a repair: the next pod of ${backend} would be rejected. Deleting the quota is not a
  repair, because it removes a protection.
wrong:
  - name: the quota is raised
    run: |
      kubectl -n ${namespace} patch resourcequota memory -p '{"spec": {"hard": {"limits.memory": "64Gi"}}}'
  - {name: the quota is deleted, run: 'kubectl -n ${namespace} delete resourcequota memory'}
  - name: the quota is replaced by one that limits something else
    run: |
      kubectl -n ${namespace} delete resourcequota memory
      kubectl -n ${namespace} create quota memory --hard=services=100
  - name: the quota is replaced by one that covers no pod
    run: |
      kubectl -n ${namespace} delete resourcequota memory
      kubectl -n ${namespace} create quota memory --hard=limits.memory=32Gi --scopes=Terminating
  - {name: the backend gets no limit, run: 'kubectl -n ${namespace} set resources deployment ${app} --limits=memory=256Mi'}
