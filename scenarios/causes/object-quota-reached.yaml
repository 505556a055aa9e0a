ksim: 1
cause: object-quota-reached
title: A ResourceQuota allows no more ConfigMaps or pods in ${namespace}
topics: [scheduling]
level: beginner
complaint: changes-fail
touches: [app, admission]
steps:
  - name: somebody sets the quota to what is in use today
    run: |
      configmaps=$(kubectl -n ${namespace} get configmaps -o name | wc -l)
      pods=$(kubectl -n ${namespace} get pods -o name | wc -l)
      kubectl -n ${namespace} create quota object-counts --hard=configmaps=$configmaps,pods=$pods
evidence:
  - {run: 'kubectl -n ${namespace} create configmap test --dry-run=server', shows: exceeded quota}
  - {run: 'kubectl -n ${namespace} describe resourcequota', shows: '^(configmaps|pods) +\d'}
hints:
  - Try to create a ConfigMap in ${namespace}, and read the whole error.
  - kubectl describe resourcequota shows what is used and what is allowed. More than one limit has been reached.
  - Raise both limits in the ResourceQuota object-counts. Leave room for the extra pods of a rolling update.
repair: |
  kubectl -n ${namespace} patch resourcequota object-counts -p '{"spec": {"hard": {"configmaps": "20", "pods": "30"}}}'
check:
  - name: a quota still limits the numbers of ConfigMaps and pods
    when: >-
      ["configmaps", "pods"].all(kind, resourcequotas.exists(q,
        q.metadata.namespace == "${namespace}" &&
        [kind, "count/" + kind].exists(name, name in q.spec.hard && q.status.?used[?name].orValue("0") != "0")))
    timeout: 10s
    run: ":"
explanation: |
  A ResourceQuota can limit the number of objects in a namespace. The API server rejects whatever would exceed it, and
  leaves existing objects alone. A quota that equals today's usage also leaves no room for the extra pod of a rolling
  update. The update is then slow, or stuck if it may not stop an old pod first.

  Deleting the quota or one of its limits is not a repair, because it removes a protection.
wrong:
  - name: only more ConfigMaps are allowed
    run: |
      kubectl -n ${namespace} patch resourcequota object-counts -p '{"spec": {"hard": {"configmaps": "20"}}}'
  - {name: the quota is deleted, run: 'kubectl -n ${namespace} delete resourcequota object-counts'}
  - name: the quota is replaced by one that limits something else
    run: |
      kubectl -n ${namespace} delete resourcequota object-counts
      kubectl -n ${namespace} create quota object-counts --hard=services=100
