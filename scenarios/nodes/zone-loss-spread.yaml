ksim: 1
name: zone-loss-spread
title: A zone is lost, and a strict rule spreads the pods across zones
level: advanced
lesson: |
  `topologySpreadConstraints` spread pods across zones. `maxSkew: 1` allows a difference of one pod between two zones,
  and `whenUnsatisfiable: DoNotSchedule` makes that strict. When a whole zone is lost, the rule works against the
  application: the lost zone counts as a zone with no pods. Each of the others has two already, and a third would be too
  many. So the new pods stay Pending while four workers have room.

  The rule counts zone c because its Node objects still exist. `nodeTaintsPolicy: Honor` excludes nodes whose taints the
  pod does not tolerate, such as nodes that are gone. The default is Ignore. `whenUnsatisfiable: ScheduleAnyway` helps
  too: then the rule is a preference, not a requirement.

  Set one of them before you need it.
duration: 14m

cluster:
  topology: single
  workers: 6
  zones: [a, b, c]

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 6
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: topology.kubernetes.io/zone
              whenUnsatisfiable: DoNotSchedule
              labelSelector:
                matchLabels: {app: web}
          containers:
            - name: web
              image: nginx:1.28

steps:
  - name: zone c loses power
    at: 1m
    run: fault crash zone/c
  - name: two pods are Pending, and four workers have room
    at: 8m
    run: kubectl get pods -o wide
  - name: the constraint is changed to exclude lost nodes
    at: 10m
    run: |
      kubectl patch deployment web --type json --patch \
        '[{"op": "add", "path": "/spec/template/spec/topologySpreadConstraints/0/nodeTaintsPolicy", "value": "Honor"}]'
      kubectl rollout status deployment web | tail -1

expect:
  - name: the pods in zone c are deleted
    eventually: podsOf("web").terminating().size() == 2
    between: [6m38s, 7m10s]
  - name: no worker takes the new ones
    always: podsOf("web").pending().size() == 2 && podsOf("web").ready().size() == 4
    between: [7m10s, 10m]
  - name: with the new rule six pods run in two zones
    eventually: podsOf("web").ready().size() == 6 && podsOf("web").ready().all(p, machines[p.spec.nodeName].up)
    again: true
    between: [10m, 10m20s]

questions:
  - before: zone c loses power
    ask: |
      Six pods are spread across three zones, with maxSkew: 1 and DoNotSchedule. One zone loses power. The other zones
      have room for all the pods. How many pods can serve requests eight minutes later?
    choices: [six, five, four]
    answer: 3
    shown: no worker takes the new ones
    at: 8m
    holds:
      - podsOf("web").ready().size() == 6
      - podsOf("web").ready().size() == 5
      - podsOf("web").ready().size() == 4
    because: |
      The lost zone still counts, with zero pods. A third pod in another zone would create a skew of three, and only one
      is allowed.

stage:
  steps:
    - step: do/two-pods-are-pending-and-four-workers-have-room
      reason: The Terminating pods were on the lost nodes. Their 1/1 is the last thing that their kubelets reported.
