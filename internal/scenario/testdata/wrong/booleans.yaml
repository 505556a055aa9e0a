ksim: 1
name: booleans
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: a, labels: {debug: on}}
    spec:
      containers: [{name: c, image: x}, {name: d, image: 5}]
      volumes:
      - {name: all, emptyDir: {}}
      - {name: n, emptyDir: {}}
expect: [{name: x, finally: 'true'}]
