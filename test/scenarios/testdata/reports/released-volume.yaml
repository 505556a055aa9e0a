# Report 30 of docs/trials/reports.md: https://github.com/kubernetes-csi/csi-driver-smb/issues/821
ksim: 1
name: released-volume
title: A retained volume can be claimed again only when the old claim's UID is removed from it
cluster: {kubernetes: v1.30, controlPlanes: 1, workers: 1}
duration: 3m
manifests:
  - "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: smb}, provisioner: smb.csi.k8s.io, reclaimPolicy: Retain}"
steps:
  - at: 1s
    run: |
      claim() {
        kubectl create namespace app
        echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: app}, spec: {volumeName: '$1',
          storageClassName: smb, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}}" | sed '1i ---' | kubectl create -f -
      }
      claim; sleep 10
      pv=$(kubectl -n app get pvc data -o jsonpath='{.spec.volumeName}')
      kubectl delete namespace app; kubectl get pv
    output: Released
  - {run: 'claim $pv; sleep 40; kubectl -n app describe pvc data', output: '(?s)Status: +Pending.*already bound to a different claim'}
  - run: |
      kubectl patch pv $pv --type=json -p '[{"op": "remove", "path": "/spec/claimRef/uid"}]'
expect:
  - {name: the claim is bound, finally: 'persistentvolumeclaims.exists(c, c.status.phase == "Bound")'}
