# A CSIDriver's attachRequired decides whether its volumes are attached, whatever the driver is called.
ksim: 1
name: csidriver-decides-attachment
cluster: {topology: single, workers: 2}
steps:
  - run: |
      use() {
      kubectl apply -f - <<EOF
      {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: $1.example.com}, spec: {attachRequired: $2}}
      ---
      {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $1}, provisioner: $1.example.com}
      ---
      {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
        spec: {accessModes: [ReadWriteOnce], storageClassName: $1, resources: {requests: {storage: 1Gi}}}}
      EOF
      for n in 1 2; do kubectl apply -f - <<EOF
      {apiVersion: v1, kind: Pod, metadata: {name: $1-$n, labels: {driver: $1}}, spec: {nodeName: worker-$n,
        containers: [{name: c, image: nginx, volumeMounts: [{name: v, mountPath: /v}]}],
        volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}]}}
      EOF
      done
      }
      use disk false; use nfs true
  - {after: 1m, run: kubectl get pods -l driver=disk | grep -c Running, output: ^2$}
  - {run: kubectl get pods -l driver=nfs | grep -c Running, output: ^1$}
  - {run: "kubectl get volumeattachments -o jsonpath='{.items[*].spec.attacher}'", output: ^nfs.example.com$}
  - {run: kubectl delete csidriver nfs.example.com}
  - {after: 3m, run: kubectl get pods -l driver=nfs | grep -c Running, output: ^2$}
