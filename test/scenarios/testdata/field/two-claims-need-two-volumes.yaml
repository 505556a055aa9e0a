# A pod with two claims goes to the node that has a local volume for each, although another node has one.
ksim: 1
name: two-claims-need-two-volumes
duration: 50s
cluster: {controlPlanes: 1, workers: 2}
steps:
  - at: 0s
    run: |
      kubectl apply -f - <<END
      {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner,
        volumeBindingMode: WaitForFirstConsumer}
      END
      for disk in worker-1.a worker-2.a worker-2.b; do kubectl apply -f - <<END
      {apiVersion: v1, kind: PersistentVolume, metadata: {name: $disk}, spec: {storageClassName: local, capacity: {storage: 1Gi},
        accessModes: [ReadWriteOnce], local: {path: /mnt/$disk}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
          {key: kubernetes.io/hostname, operator: In, values: [${disk%.*}]}]}]}}}}
      END
      done
      for claim in data log; do kubectl apply -f - <<END
      {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $claim}, spec: {storageClassName: local,
        accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
      END
      done
      kubectl apply -f - <<END
      {apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {containers: [{name: c, image: nginx}],
        affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [
          {key: kubernetes.io/hostname, operator: In, values: [worker-1]}]}}]}},
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: log, persistentVolumeClaim: {claimName: log}}]}}
      END
  - {at: 30s, run: kubectl get pods -o wide, output: 'db +1/1 .*worker-2'}
  - {at: 31s, run: kubectl get pv, output: '(?s)worker-1.a [^\n]*Available.*worker-2.a [^\n]*Bound.*worker-2.b [^\n]*Bound'}
