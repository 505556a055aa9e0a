# A kubelet that is shutting down reports that it has unmounted a volume, so the controller does not wait six minutes to detach it.
ksim: 1
name: graceful-shutdown-frees-a-volume
duration: 3m
cluster: {kubernetes: v1.36, controlPlanes: 1, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: db, annotations: {container.ksim.dev/db: stops=5s}}
    spec:
      containers: [{name: db, image: 'nginx:1.28', volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: slow, annotations: {container.ksim.dev/slow: stops=25s}}
    spec: {containers: [{name: slow, image: 'nginx:1.28'}]}
steps:
  - at: 0s
    run: |
      ssh worker-1 'sed -i /shutdownGrace/d /var/lib/kubelet/config.yaml
        echo "shutdownGracePeriod: 60s" >> /var/lib/kubelet/config.yaml
        systemctl restart kubelet'
  - {at: 50s, run: kubectl get volumeattachments, output: worker-1}
  - {at: 1m, run: fault reboot worker-1 --for 10m}
  - {at: 2m, run: kubectl get volumeattachments, output: No resources found}
