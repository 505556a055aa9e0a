# Report 31 of docs/trials/reports.md: https://github.com/digitalocean/csi-digitalocean/issues/375
ksim: 1
name: multi-attach-in-a-rollout
title: A rollout hangs when the new pod gets another node than its ReadWriteOnce volume
cluster: {kubernetes: v1.19.3, controlPlanes: 1, workers: 2}
duration: 4m
manifests:
  - |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
          containers: [{name: web, image: "nginx:1.18", volumeMounts: [{name: data, mountPath: /data}]}]
steps:
  - name: the new pod has to go elsewhere
    at: 10s
    run: |
      kubectl cordon $(kubectl get pods -o jsonpath='{.items[0].spec.nodeName}')
      kubectl set image deployment/web web=nginx:1.19
  - at: 3m
    run: kubectl get events
    output: '(?s)Multi-Attach error for volume "pvc-[\w-]+" Volume is already used by pod\(s\) web-.*Unable to attach or mount volumes: unmounted volumes=\[data\]'
expect:
  - {name: the rollout hangs, finally: 'podsOf("web").ready().size() == 1 && podsOf("web").pending().size() == 1'}
