# The heartbeats of a NotReady node do not free the volume of a deleted pod that its kubelet cannot stop.
ksim: 1
name: starting-pod-keeps-its-volume
duration: 3m
cluster: {controlPlanes: 1, workers: 1}
steps:
  - at: 0s
    run: |
      kubectl apply -f - <<EOF
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: db}
      spec:
        containers:
          - name: db
            image: nginx:1.28
            volumeMounts: [{name: data, mountPath: /data}]
            lifecycle: {postStart: {exec: {command: [sleep, '3000']}}}
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      EOF
  - {at: 30s, run: ssh worker-1 systemctl stop containerd}
  - {at: 1m30s, run: kubectl delete pod db --wait=false}
  - {at: 2m30s, run: kubectl get volumeattachments, output: worker-1}
