# A deleted pod on a lost node keeps its volume attached if its init container was running.
ksim: 1
name: init-container-holds-volume
cluster: {topology: single, workers: 2}
steps:
  - run: |
      kubectl apply -f - <<EOF
      {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c},
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
      ---
      {apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeSelector: {kubernetes.io/hostname: worker-1},
        initContainers: [{name: i, image: busybox, command: [sleep, "3600"], volumeMounts: [{name: v, mountPath: /v}]}],
        containers: [{name: c, image: nginx}], volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]}}
      EOF
  - {after: 1m, run: fault crash worker-1}
  - {after: 15m, run: kubectl get volumeattachments, output: worker-1 +true}
