# A StatefulSet says why it does not create a pod whose claim is being deleted.
# Source: CreateStatefulPod in pkg/controller/statefulset/stateful_pod_control.go, v1.36
ksim: 1
name: statefulset-claim-is-terminating
cluster: {topology: single, workers: 1, kubernetes: v1.36}
manifests:
  - |
    {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: s}, provisioner: ebs.csi.aws.com}
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}}
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {storageClassName: s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - at: 1s
    run: |
      kubectl patch pvc data-db-0 -p '{"metadata":{"finalizers":["example.com/backup"]}}'
      kubectl delete pvc data-db-0 --wait=false
      kubectl delete pod db-0
  - {at: 1m, run: kubectl describe sts db, output: "Create Pod db-0 in StatefulSet db failed error: pvc data-db-0 is being deleted"}
  - {run: kubectl describe sts db, output: Create Claim data-db-0 Pod db-0 in StatefulSet db success}
