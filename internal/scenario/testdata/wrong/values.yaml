ksim: 1
name: values
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: a, creationTimestamp: yesterday}
    spec:
      containers:
        - {name: ok, image: x, resources: {requests: {cpu: 500m}}}
        - name: c
          image: 3
          resources:
            requests:
              cpu: lots
              memory: lots
          readinessProbe: {httpGet: {port: {}}}
    ---
    apiVersion: v1
    kind: Secret
    metadata: {name: s}
    data: {"tls.key": "not base64"}
    ---
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: q}
    spec: {hard: {"example.com/gpu": many}}
