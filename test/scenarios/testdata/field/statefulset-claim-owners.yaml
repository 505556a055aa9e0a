# With whenScaled: Delete, a pod that is wanted again while it terminates still loses its claim. Other owners of a claim stay, and so
# do the finalizers of its template. A negative revisionHistoryLimit keeps all revisions.
# Source: pkg/controller/statefulset/stateful_set_control.go and stateful_set_utils.go
ksim: 1
name: statefulset-claim-owners
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 3
      revisionHistoryLimit: -1
      persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: c, image: nginx, lifecycle: {preStop: {sleep: {seconds: 20}}}}]}
      volumeClaimTemplates:
        - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
        - {metadata: {name: logs}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: held}
    spec:
      selector: {matchLabels: {app: held}}
      template: {metadata: {labels: {app: held}}, spec: {containers: [{name: c, image: nginx}]}}
      volumeClaimTemplates:
        - metadata: {name: data, finalizers: [example.com/backup]}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - at: 1s
    run: |
      kubectl create configmap operator
      uid=$(kubectl get configmap operator -o jsonpath={.metadata.uid})
      kubectl patch pvc logs-db-2 -p "metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: operator, uid: $uid, controller: true}]}"
      kubectl label pvc --all old=yes
      kubectl scale statefulset db --replicas 1
  - {at: 5s, run: "kubectl get pvc data-db-1 -o jsonpath='{.metadata.ownerReferences[*].name}'", output: '^db-1$'}
  - {run: kubectl scale statefulset db --replicas 3}
  - {at: 90s, run: kubectl get statefulset db, output: 3/3}
  - {run: "kubectl get pvc -l '!old' -o name", output: '^persistentvolumeclaim/data-db-2\s*$'}
  - {run: "kubectl get pvc logs-db-2 -o jsonpath='{.metadata.ownerReferences[*].name}'", output: '^operator$'}
  - {run: "kubectl get pvc data-held-0 -o jsonpath={.metadata.finalizers}", output: example.com/backup}
  - {run: kubectl set env statefulset db A=1}
  - {at: 4m, run: kubectl get controllerrevisions -l app=db -o name | wc -l, output: '^2\s*$'}
