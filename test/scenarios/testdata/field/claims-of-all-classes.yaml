# Every provisioner makes disks; a claim finds its class even if that comes later, and says what is wrong when it cannot.
ksim: 1
name: claims-of-all-classes
duration: 40s
cluster: {workers: 1}
files:
  admin:
    claims.yaml: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: early}
      spec: {storageClassName: slow, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: slow}
      provisioner: disk.example.com
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: nowhere}
      spec: {storageClassName: gone, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: restored, annotations: {pv.kubernetes.io/bind-completed: "yes"}}
      spec: {volumeName: pvc-of-another-cluster, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 0s, run: kubectl apply -f claims.yaml}
  - {at: 30s, run: kubectl get pvc, output: 'early +Bound .*\n.*nowhere +Pending .*\n.*restored +Lost'}
  - {at: 31s, run: kubectl get events, output: 'storageclass.storage.k8s.io "gone" not found'}
  - {at: 32s, run: kubectl get events, output: 'Bound claim has lost its PersistentVolume. Data on the volume is lost!'}
