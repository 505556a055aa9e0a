ksim: 1
name: keys-of-sources
title: A container starts when the keys that it names are there
duration: 4m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: settings}
    data: {color: red}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: env}
    spec:
      containers:
        - name: c
          image: i
          env:
            - {name: COLOR, valueFrom: {configMapKeyRef: {name: settings, key: color}}}
            - {name: SIZE, valueFrom: {configMapKeyRef: {name: settings, key: size}}}
            - {name: SHAPE, valueFrom: {secretKeyRef: {name: none, key: shape, optional: true}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: files}
    spec:
      containers: [{name: c, image: i, volumeMounts: [{name: v, mountPath: /etc/app}]}]
      volumes:
        - name: v
          projected:
            sources: [{configMap: {name: settings, items: [{key: size, path: size}]}}, {secret: {name: late}}]
files:
  admin:
    more.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: settings}
      data: {color: red, size: large}
    secret.yaml: |
      apiVersion: v1
      kind: Secret
      metadata: {name: late}
steps:
  - {at: 5s, run: kubectl get pod env, output: "env +0/1 +CreateContainerConfigError"}
  - {at: 6s, run: kubectl get pod files, output: "files +0/1 +ContainerCreating"}
  - {at: 10s, run: kubectl apply -f more.yaml}
  - {at: 2m, run: kubectl apply -f secret.yaml}
expect:
  - name: the key that is missing is named
    finally: 'events.exists(e, e.involvedObject.name == "env" && e.message.contains("couldn''t find key size in ConfigMap default/settings"))'
  - name: so it is for files
    finally: 'events.exists(e, e.involvedObject.name == "files" && e.message.contains("configmap references non-existent config key: size"))'
  - {name: it starts when the key is there, eventually: 'pods.exists(p, p.metadata.name == "env" && p.status.phase == "Running")', between: [10s, 45s]}
  - {name: the other waits for the Secret, never: 'pods.exists(p, p.metadata.name == "files" && p.status.phase == "Running")', between: [0s, 2m]}
  - {name: and gets it, eventually: 'pods.exists(p, p.metadata.name == "files" && p.status.phase == "Running")', between: [2m, 4m]}
