# A pod goes to a node that reaches its volume: bound before, or found when the pod is scheduled. Without one it waits.
ksim: 1
name: volumes-that-some-nodes-reach
duration: 50s
cluster: {controlPlanes: 1, workers: 3}
files:
  admin:
    disks.yaml: |
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: local}
      provisioner: kubernetes.io/no-provisioner
      volumeBindingMode: WaitForFirstConsumer
      ---
      apiVersion: v1
      kind: PersistentVolume
      metadata: {name: ssd-of-3}
      spec:
        storageClassName: local
        capacity: {storage: 10Gi}
        accessModes: [ReadWriteOnce]
        local: {path: /mnt}
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-3]}]}]}}
      ---
      apiVersion: v1
      kind: PersistentVolume
      metadata: {name: by-hand}
      spec:
        storageClassName: manual
        capacity: {storage: 10Gi}
        accessModes: [ReadWriteOnce]
        local: {path: /mnt}
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-2]}]}]}}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: by-hand}
      spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: by-hand}
      spec:
        containers: [{name: c, image: example.com/db}]
        volumes: [{name: v, persistentVolumeClaim: {claimName: by-hand}}]
      ---
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        replicas: 2
        serviceName: db
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec: {containers: [{name: c, image: example.com/db}]}
        volumeClaimTemplates:
        - metadata: {name: data}
          spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 0s, run: kubectl apply -f disks.yaml}
  - {at: 30s, run: kubectl get pods -o wide, output: '(?s)by-hand +1/1 .*worker-2.*db-0 +1/1 .*worker-3.*db-1 +0/1 +Pending'}
  - {at: 31s, run: kubectl get pvc, output: '(?s)by-hand +Bound +by-hand.*data-db-0 +Bound +ssd-of-3.*data-db-1 +Pending'}
  - {at: 32s, run: kubectl get events, output: "3 node.s. didn't find available persistent volumes to bind"}
