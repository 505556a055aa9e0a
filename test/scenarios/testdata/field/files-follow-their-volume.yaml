# What a pod has written to its volume is there when the pod comes back on another node, and a new claim is empty.
ksim: 1
name: files-follow-their-volume
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: c, image: nginx, volumeMounts: [{name: data, mountPath: /data}]}]}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
steps:
  - {at: 1s, run: "kubectl exec db-0 -- sh -c 'echo kept > /data/file'"}
  - {at: 2s, run: "kubectl drain $(kubectl get pod db-0 -o jsonpath={.spec.nodeName})"}
  - {at: 25s, run: kubectl exec db-0 -- cat /data/file, output: ^kept$}
  - {at: 26s, run: kubectl delete pvc/data-db-0 pod/db-0 --wait=false}
  - name: exec may take longer than --request-timeout
    at: 60s
    run: kubectl exec db-0 -- sh -c 'sleep 61; ls /data | wc -l'
    output: ^0$
duration: 2m5s
