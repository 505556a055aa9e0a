# The zone label of a volume limits its pod to these zones, like a node affinity.
ksim: 1
name: zone-label-of-a-volume
duration: 50s
cluster: {controlPlanes: 1, workers: 3, zones: [a, b, c]}
steps:
  - at: 0s
    run: |
      user() { kubectl apply -f - <<END
      apiVersion: v1
      kind: List
      items:
      - {apiVersion: v1, kind: PersistentVolume, metadata: {name: $1, labels: {$2}},
          spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: ebs.csi.aws.com, volumeHandle: $1}}}
      - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
          spec: {storageClassName: "", volumeName: $1, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
      - {apiVersion: v1, kind: Pod, metadata: {name: $1},
          spec: {containers: [{name: c, image: nginx}], volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}]}}
      END
      }
      user beta 'failure-domain.beta.kubernetes.io/zone: c'
      user nowhere 'topology.kubernetes.io/zone: x'
      user regional 'topology.kubernetes.io/zone: x__b, topology.kubernetes.io/region: ""'
  - {at: 30s, run: kubectl get pods -o wide, output: '(?s)beta +1/1 [^\n]*worker-3.*nowhere +0/1 +Pending.*regional +1/1 [^\n]*worker-2'}
  - {at: 31s, run: kubectl get events, output: '3 node.s. had no available volume zone'}
