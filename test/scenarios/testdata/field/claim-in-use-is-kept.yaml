# A claim that a running pod uses, and its volume, stay until the pod is gone. Its successor gets a new claim.
ksim: 1
name: claim-in-use-is-kept
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: store}
    spec:
      serviceName: store
      selector: {matchLabels: {app: store}}
      template:
        metadata: {labels: {app: store}}
        spec: {containers: [{name: c, image: nginx, volumeMounts: [{name: data, mountPath: /d}]}]}
      volumeClaimTemplates:
      - metadata: {name: data}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 20s, run: "kubectl delete $(kubectl get pv -o name) --wait=false"}
  - {at: 25s, run: kubectl get pv, output: ' Terminating .*default/data-store-0'}
  - {at: 30s, run: kubectl delete pvc data-store-0 --wait=false}
  - {at: 40s, run: kubectl get pvc, output: data-store-0 +Terminating}
  - {at: 2m, run: kubectl delete pod store-0}
expect:
  - {name: the disk of a running pod is not thrown away, always: 'persistentvolumes.size() == 1', between: [20s, 2m]}
  - {name: the successor has a disk of its own, finally: 'podsOf("store").ready().size() == 1 && persistentvolumes.size() == 1'}
duration: 5m
