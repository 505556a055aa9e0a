# The controller manager dies between the creation of a VolumeAttachment and the moment when it is attached, and later
# between its deletion and the moment when it is gone. The attacher of the driver goes on with both
# (kubernetes-csi/external-attacher pkg/controller/csi_handler.go).
ksim: 1
name: volume-attached-after-all
cluster: {topology: single, workers: 1}
steps:
  - at: 10s
    run: |
      cat <<X | kubectl apply -f -
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec: {containers: [{name: c, image: x, volumeMounts: [{name: d, mountPath: /d}]}]}
        volumeClaimTemplates: [{metadata: {name: d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
      X
  - {when: volumeattachments.size() == 1, run: fault kill kube-controller-manager@cp-1}
  - {after: 3m, run: kubectl get pods, output: "db-0 +1/1 +Running"}
  - {after: 1s, run: kubectl scale statefulset db --replicas 0}
  - {when: 'volumeattachments.exists(a, has(a.metadata.deletionTimestamp))', run: fault kill kube-controller-manager@cp-1}
  - {after: 3m, run: kubectl get volumeattachments, output: No resources found}
  - {after: 1s, run: kubectl scale statefulset db --replicas 1}
duration: 10m
expect:
  - {name: db-0 runs, finally: podsOf("db").ready().size() == 1}
