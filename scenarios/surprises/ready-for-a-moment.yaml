ksim: 1
name: ready-for-a-moment
title: A version that crashes after five seconds is rolled out
level: intermediate
lesson: |
  A rolling update is meant to stop when the new version does not work. This one does not stop. All four old pods are replaced, and the
  application is down.

  A rollout removes an old pod when a new one is ready. A container without a readiness probe counts as ready as soon as
  it runs. So each new pod is ready for five seconds, long enough for an old one to be removed, and then it crashes.

  Two settings prevent this. A `readinessProbe` shows when the application can really serve requests.
  `minReadySeconds: 30` in the Deployment makes a new pod count as available only after it has been ready for that long;
  the default is 0.

  If it has already happened, roll back with `kubectl rollout undo deployment shop`.
duration: 4m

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
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
          annotations: {container.ksim.dev/shop: "ports=80"}
        spec:
          containers:
            - name: shop
              image: shop:1
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: shop
    spec:
      selector: {app: shop}
      ports: [{port: 80}]

traffic:
  - {name: users, service: shop, every: 500ms, timeout: 2s, from: worker-1}

steps:
  - name: a version that crashes after five seconds is rolled out
    at: 1m
    run: |
      kubectl patch deployment shop --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/command",
        "value": ["sh", "-c", "sleep 5; exit 1"]}]'
      kubectl rollout status deployment shop
    output: successfully rolled out
  - name: the pods a minute later
    at: 2m
    run: kubectl get pods
  - name: the administrator rolls back
    after: 1s
    run: kubectl rollout undo deployment shop 2>/dev/null

expect:
  - name: no old pod is left
    eventually: podsOf("shop").size() == 4 && podsOf("shop").all(p, has(p.spec.containers[0].command))
    between: [1m, 1m20s]
  - name: then the new ones crash, and the application is down
    eventually: podsOf("shop").ready().size() == 0
    between: [1m5s, 1m30s]
  - name: the rollback brings back the old version
    finally: podsOf("shop").ready().filter(p, !has(p.spec.containers[0].command)).size() == 4 && traffic["users"].up && traffic["users"].failed > 50

questions:
  - before: a version that crashes after five seconds is rolled out
    ask: Four pods run without a readiness probe. Now you roll out a version that crashes after five seconds. How many of the old pods survive the rollout?
    choices: [none, all four, "three, because only one may be missing"]
    answer: 1
    shown: no old pod is left
    at: 30s
    holds:
      - podsOf("shop").filter(p, !has(p.spec.containers[0].command)).size() == 0
      - podsOf("shop").filter(p, !has(p.spec.containers[0].command)).size() == 4
      - podsOf("shop").filter(p, !has(p.spec.containers[0].command)).size() == 3
    because: |
      Without a probe a pod is ready as soon as its container runs. So the rollout counts each new pod as a success.
