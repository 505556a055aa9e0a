# Since v1.19, a claim with delayed binding names the unscheduled pods that use it.
# Source: emitEventForUnboundDelayBindingClaim in pkg/controller/volume/persistentvolume/pv_controller.go, v1.36
ksim: 1
name: claim-waits-for-its-pods
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: local}
    provisioner: kubernetes.io/no-provisioner
    volumeBindingMode: WaitForFirstConsumer
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - at: 1s
    run: |
      for name in a b; do
        kubectl run $name --image nginx --overrides '{"spec":{"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}}'
      done
  - {at: 20s, run: kubectl describe pvc data, output: "(?s)WaitForFirstConsumer.*WaitForPodScheduled .*waiting for pods a,b to be"}
  - {run: kubectl delete pod a}
  - {at: 40s, run: kubectl describe pvc data, output: waiting for pod b to be scheduled}
