ksim: 1
name: config-not-read
title: "A setting is changed in a ConfigMap: what does the application see?"
level: beginner
lesson: |
  The setting LOG_LEVEL comes from a ConfigMap. It is changed there, `kubectl get configmap` shows the new value, and nothing
  happens.

  A container gets its environment variables when it starts, and nothing can change them afterwards. Kubernetes does not
  restart pods when a ConfigMap or a Secret changes, because you may not want a restart at that moment. So a wrong value
  can go unnoticed for weeks, until a node dies: then some pods have the new value, and the others the old one.

  Restart them yourself after a change: `kubectl rollout restart deployment shop`. Many Helm charts put a checksum of
  the ConfigMap into the pod template, so that each change triggers a rollout.

  Settings that are mounted as files do change, within a minute or two, but the application must reload them.
duration: 5m
try: [disk.fsync=200ms]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: settings
    data:
      LOG_LEVEL: info
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: shop
    spec:
      replicas: 2
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
        spec:
          containers:
            - name: shop
              image: shop:1
              envFrom:
                - configMapRef: {name: settings}

steps:
  - name: the setting is changed
    at: 30s
    run: |
      kubectl patch configmap settings -p '{"data": {"LOG_LEVEL": "debug"}}'
  - name: three minutes later the application still has the old value
    at: 3m30s
    run: kubectl exec deploy/shop -- env | grep LOG_LEVEL
    output: LOG_LEVEL=info
  - name: its pods are replaced
    after: 1s
    run: |
      kubectl rollout restart deployment shop
      kubectl rollout status deployment shop >/dev/null
      sleep 5
  - name: now the application has the new value
    after: 1s
    run: kubectl exec deploy/shop -- env | grep LOG_LEVEL
    output: LOG_LEVEL=debug

expect:
  - name: the ConfigMap has the new value, and no pod is replaced
    always: configmaps.exists(c, c.metadata.name == "settings" && c.data.LOG_LEVEL == "debug") && replicasets.size() == 1
    between: [31s, 3m30s]
  - name: the restart replaces both pods
    eventually: replicasets.size() == 2 && podsOf("shop").size() == 2 && podsOf("shop").ready().size() == 2
    between: [3m30s, 4m]
  - name: the application is never down
    always: podsOf("shop").ready().size() >= 2
    steady: true

questions:
  - before: three minutes later the application still has the old value
    ask: A value in a ConfigMap was changed three minutes ago. The pods read it from an environment variable. Which value do they have?
    choices: [the new one, the old one, the old one until their next health check]
    answer: 2
    shown: the ConfigMap has the new value, and no pod is replaced
    prints: ['LOG_LEVEL=debug', 'LOG_LEVEL=info', 'LOG_LEVEL=debug']
    because: |
      A container gets its environment when it starts, and changing a ConfigMap does not restart it.
