ksim: 1
name: rollback-stuck
title: A StatefulSet's bad update is rolled back
level: intermediate
lesson: |
  A StatefulSet updates its pods one by one, from the last to the first, and continues only when the new pod is ready.
  So a bad update breaks one pod, here db-2, and stops. That is good.

  The rollback reverts the template, and does nothing else. The StatefulSet still waits until every pod is ready before
  it replaces any, and db-2 is not ready. So it waits for the very pod that it should replace.

  Delete the broken pod: `kubectl delete pod db-2`. The new one is created from the good template.

  A Deployment does not have this problem, nor does a StatefulSet with `podManagementPolicy: Parallel`. Tools that roll
  back automatically, such as Helm, run into it, too.
duration: 7m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 3

manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: db
    spec:
      serviceName: db
      replicas: 3
      selector:
        matchLabels: {app: db}
      template:
        metadata:
          labels: {app: db}
        spec:
          containers:
            - name: db
              image: postgres:17
              readinessProbe:
                tcpSocket: {port: 5432}

steps:
  - name: an update with a bad command breaks db-2
    at: 1m
    run: |
      kubectl patch statefulset db --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/command",
        "value": ["sh", "-c", "exit 1"]}]'
  - name: the update is rolled back
    at: 2m
    run: kubectl rollout undo statefulset db 2>/dev/null
  - name: three minutes later db-2 still crashes
    at: 5m
    run: kubectl get pods
  - name: the broken pod is deleted
    after: 1s
    run: kubectl delete pod db-2

expect:
  - name: the update stops at the first broken pod
    at: 2m
    that: podsOf("db").ready().size() == 2 && podsOf("db").exists(p, p.metadata.name == "db-2" && has(p.spec.containers[0].command))
  - name: after the rollback db-2 still has the wrong command
    always: podsOf("db").exists(p, p.metadata.name == "db-2" && has(p.spec.containers[0].command))
    between: [1m5s, 5m]
  - name: once it is deleted, a good one takes its place
    eventually: podsOf("db").ready().filter(p, !has(p.spec.containers[0].command)).size() == 3
    again: true
    between: [5m, 5m40s]

questions:
  - before: the update is rolled back
    ask: A bad update of a StatefulSet has broken its last pod. Now the update is rolled back. What happens to the broken pod?
    choices: [it is replaced by a good one at once, it stays as it is, it is replaced after its next crash]
    answer: 2
    shown: after the rollback db-2 still has the wrong command
    at: 2m50s
    holds:
      - podsOf("db").exists(p, p.metadata.name == "db-2" && !has(p.spec.containers[0].command))
      - podsOf("db").exists(p, p.metadata.name == "db-2" && has(p.spec.containers[0].command))
      - podsOf("db").exists(p, p.metadata.name == "db-2" && !has(p.spec.containers[0].command))
    because: |
      The StatefulSet replaces a pod only when all of them are ready, and the broken one never is.
