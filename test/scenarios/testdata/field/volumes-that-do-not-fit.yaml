# A claim does not bind to a volume that is reserved for it but too small. With WaitForFirstConsumer, it does not bind to a volume that its
# pod cannot reach either.
# Source: FindMatchingVolume in k8s.io/component-helpers/storage/volume, syncUnboundClaim in pkg/controller/volume/persistentvolume
ksim: 1
name: volumes-that-do-not-fit
cluster: {topology: single, workers: 2}
manifests:
  - |
    {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: late}, provisioner: ebs.csi.aws.com,
      volumeBindingMode: WaitForFirstConsumer}
  - |
    {apiVersion: v1, kind: PersistentVolume, metadata: {name: elsewhere}, spec: {storageClassName: late, capacity: {storage: 1Gi},
      accessModes: [ReadWriteOnce], local: {path: /mnt},
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-2]}]}]}}}}
  - |
    {apiVersion: v1, kind: PersistentVolume, metadata: {name: small}, spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce],
      hostPath: {path: /mnt}, claimRef: {namespace: default, name: large}}}
steps:
  - at: 1s
    run: |
      claim() {
        echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
          spec: {storageClassName: '$2', accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}" | kubectl create -f -
      }
      claim large ""; claim near late
      echo '{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeSelector: {kubernetes.io/hostname: worker-1},
        volumes: [{name: v, persistentVolumeClaim: {claimName: near}}], containers: [{name: c, image: nginx}]}}' | kubectl create -f -
  - {at: 1m, run: kubectl get pvc, output: '(?s)large +Pending.*near +Bound +pvc-'}
