ksim: 1
name: volumes
duration: 26m
cluster: {kubernetes: v1.36, topology: single, workers: 4}
files:
  admin:
    gone.yaml: '{apiVersion: v1, kind: Node, metadata: {name: worker-2}, spec: {taints: [{key: node.kubernetes.io/out-of-service, value: nodeshutdown, effect: NoExecute}]}}'
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 2
      podManagementPolicy: Parallel
      persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Retain}
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}
          nodeSelector: {kubernetes.io/os: linux}
          containers: [{name: c, image: postgres}]
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  - |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: alone}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: web}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-2]}]}}]}}
          containers: [{name: c, image: nginx, volumeMounts: [{name: d, mountPath: /data}]}]
          volumes: [{name: d, persistentVolumeClaim: {claimName: web}}]
steps:
  - {name: crash, at: 1m, run: fault crash worker-2}
  - {name: out of service, at: 10m, run: kubectl apply -f gone.yaml}
  - {name: back, at: 13m, run: fault start worker-2}
  - {name: smaller, at: 20m, run: kubectl scale sts db --replicas 1}
expect:
  - {name: each pod has its claim, at: 10s, that: 'persistentvolumeclaims.filter(c, c.metadata.name.startsWith("data-db-") && c.status.phase == "Bound").size() == 2'}
  - {name: one without a pod waits for its first consumer, always: 'persistentvolumeclaims.exists(c, c.metadata.name == "alone" && c.status.phase == "Pending")'}
  - {name: the replacement does not get the volume of the dead node, always: 'podsOf("web").ready().size() == 0', between: [2m, 10m]}
  - {name: and says so, eventually: 'events.exists(e, e.reason == "FailedAttachVolume" && e.message.startsWith("Multi-Attach error for volume"))', between: [6m30s, 7m10s]}
  - {name: the taint frees it at once, at: 12m50s, that: 'podsOf("web").ready().size() == 1'}
  - {name: what a smaller set leaves goes with its pod, finally: 'persistentvolumeclaims.filter(c, c.metadata.name.startsWith("data-db-")).size() == 1 && persistentvolumes.size() == 2'}
