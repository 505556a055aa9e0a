# A claim stays Pending until the provisioner of its class runs, if that is one that administrators install themselves.
ksim: 1
name: provisioner-not-installed
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: local-path}
    provisioner: rancher.io/local-path
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 20s, run: kubectl describe pvc data, output: "(?s)Status: +Pending.*ExternalProvisioning.*'rancher.io/local-path'"}
  - {at: 21s, run: kubectl create deployment provisioner --image=rancher/local-path-provisioner:v0.0.31}
  - {at: 45s, run: kubectl get pvc, output: data +Bound}
