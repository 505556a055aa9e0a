# What is optional and there is read; what is optional and missing, the object or its key, holds up nothing.
ksim: 1
name: optional-settings
duration: 30s
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: there}
    data: {LEVEL: debug}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: app}
    spec:
      volumes:
        - {name: there, configMap: {name: there, optional: true}}
        - {name: missing, configMap: {name: missing, optional: true}}
      containers:
        - name: c
          image: "app:1"
          volumeMounts: [{name: there, mountPath: /there}, {name: missing, mountPath: /missing}]
          envFrom:
            - configMapRef: {name: there, optional: true}
            - secretRef: {name: missing, optional: true}
          env:
            - {name: ONE, valueFrom: {configMapKeyRef: {name: there, key: LEVEL, optional: true}}}
            - {name: TWO, valueFrom: {configMapKeyRef: {name: there, key: OTHER, optional: true}}}
steps:
  - {at: 10s, run: kubectl exec app -- env | grep -c -e ONE=debug -e LEVEL=debug -e TWO, output: "^2$"}
  - {at: 11s, run: kubectl exec app -- cat /there/LEVEL, output: debug}
