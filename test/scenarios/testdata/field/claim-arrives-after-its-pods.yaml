# Pods that wait for a shared claim are scheduled in a row. The later ones follow the first one's node, although the scheduler's
# informer has not seen that choice yet, so no binding fails.
ksim: 1
name: claim-arrives-after-its-pods
duration: 50s
cluster: {controlPlanes: 1, workers: 3, zones: [a, b, c]}
files:
  admin:
    shared.yaml: |
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: zonal}
      provisioner: ebs.csi.aws.com
      volumeBindingMode: WaitForFirstConsumer
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 3
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers: [{name: c, image: nginx}]
            volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]
    claim.yaml: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {storageClassName: zonal, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 0s, run: kubectl apply -f shared.yaml}
  - {at: 15s, run: kubectl apply -f claim.yaml}
  - {at: 30s, run: kubectl get deployment web, output: 'web +3/3'}
  - {at: 31s, run: "kubectl get pods -o jsonpath='{range .items[*]}{.spec.nodeName}{\"\\n\"}{end}' | sort -u | wc -l", output: '^1\n$'}
  - {at: 32s, run: kubectl get events | grep -c Bind.plugin || true, output: '^0\n$'}
