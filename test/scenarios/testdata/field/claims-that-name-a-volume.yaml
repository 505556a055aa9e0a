# A claim with volumeName is bound only to a volume that satisfies it and is not meant for another claim. Its events say
# why it waits (pkg/controller/volume/persistentvolume/pv_controller.go syncUnboundClaim).
ksim: 1
name: claims-that-name-a-volume
cluster: {controlPlanes: 1, workers: 0}
duration: 30s
steps:
  - at: 1s
    run: |
      pair() { # a name, the claim's size, more fields of the volume
        kubectl create -f - <<END
      apiVersion: v1
      kind: PersistentVolume
      metadata: {name: $1}
      spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /$1}, $3}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: $1}
      spec: {volumeName: $1, storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: $2}}}
      END
      }
      pair small 2Gi
      pair classy 1Gi 'storageClassName: manual'
      pair taken 1Gi 'claimRef: {namespace: default, name: other}'
      pair reserved 1Gi 'claimRef: {namespace: default, name: reserved}'
  - {at: 5s, run: kubectl describe pvc small, output: 'VolumeMismatch .*Cannot bind to requested volume "small": requested PV is too small'}
  - {run: kubectl describe pvc classy, output: 'VolumeMismatch .*storageClassName does not match'}
  - {run: kubectl describe pvc taken, output: 'FailedBinding .*volume "taken" already bound to a different claim'}
expect:
  - name: only the reserved one is bound
    finally: persistentvolumeclaims.filter(c, c.status.phase == "Bound").map(c, c.metadata.name) == ["reserved"]
