ksim: 1
name: no-rollback
title: A rollout misses its deadline
level: beginner
lesson: |
  A Deployment has a deadline for its rollouts, `progressDeadlineSeconds`, ten minutes by default and one minute here.
  When the new pods do not become ready in time, many people expect Kubernetes to roll back to the old version.

  But it only records the failure: the Progressing condition becomes False, with the reason ProgressDeadlineExceeded,
  and `kubectl rollout status` exits with an error. The broken new pods stay, and keep crashing. Three of the four old
  pods stay as well, and serve users: apart from the quarter that `maxUnavailable` allows, a rollout removes an old pod
  only when a new one is ready.

  You have to roll back yourself: `kubectl rollout undo deployment shop`. Or let your deployment pipeline run
  `kubectl rollout status`, and roll back when it fails.
duration: 7m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: shop
    spec:
      replicas: 4
      progressDeadlineSeconds: 60
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
          annotations: {container.ksim.dev/shop: "ports=80 paths=/healthz"}
        spec:
          containers:
            - name: shop
              image: shop:1
              readinessProbe:
                httpGet: {path: /healthz, port: 80}

steps:
  - name: a version that cannot start is rolled out
    at: 1m
    run: |
      kubectl patch deployment shop --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/command",
        "value": ["sh", "-c", "exit 1"]}]'
      kubectl rollout status deployment shop
    exit: 1
    output: exceeded its progress deadline
  - name: the new pods still crash
    at: 5m
    run: kubectl get pods
  - name: the administrator rolls back
    after: 1s
    run: kubectl rollout undo deployment shop 2>/dev/null

expect:
  - name: three old pods serve users throughout
    always: podsOf("shop").ready().filter(p, !has(p.spec.containers[0].command)).size() >= 3
    steady: true
  - name: long after the deadline the broken pods are still there
    always: podsOf("shop").filter(p, has(p.spec.containers[0].command)).size() == 2
    between: [1m5s, 5m]
  - name: the rollback removes them
    eventually: podsOf("shop").size() == 4 && podsOf("shop").ready().size() == 4
    again: true
    between: [5m, 5m40s]

questions:
  - before: a version that cannot start is rolled out
    ask: A Deployment with a deadline of one minute gets a version that cannot start. What happens when the minute is over?
    choices:
      - nothing changes, but the Deployment reports that the deadline is exceeded
      - the old version is rolled out again
      - the broken pods are deleted, and the rollout stops
    answer: 1
    shown: long after the deadline the broken pods are still there
    at: 2m
    holds:
      - podsOf("shop").filter(p, has(p.spec.containers[0].command)).size() == 2
      - podsOf("shop").ready().size() == 4
      - podsOf("shop").filter(p, has(p.spec.containers[0].command)).size() == 0
    because: |
      When the deadline passes, Kubernetes only sets a condition. It takes no further action.
