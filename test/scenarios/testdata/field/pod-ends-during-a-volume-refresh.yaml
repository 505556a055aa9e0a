# A pod that ends while its volumes are being refreshed does not keep its immutable ConfigMap in the kubelet's cache.
ksim: 1
name: pod-ends-during-a-volume-refresh
cluster: {topology: single, workers: 1}
duration: 2m
files:
  admin:
    create.sh: |
      echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: fixed}, immutable: true, data: {value: $1}}" | kubectl create -f -
      volumes=$(for name in $(seq 20) fixed; do echo "{name: v-$name, configMap: {name: '$name'}},"; done)
      mounts=$(for name in $(seq 20) fixed; do echo "{name: v-$name, mountPath: /$name},"; done)
      echo "{apiVersion: v1, kind: Pod, metadata: {name: p},
        spec: {volumes: [$volumes], containers: [{name: c, image: nginx, volumeMounts: [$mounts]}]}}" > pod.yaml
      kubectl create -f pod.yaml
steps:
  - at: 1s
    run: |
      for name in $(seq 20); do kubectl create configmap $name; done
      sh create.sh old
  - {at: 20s, run: kubectl exec p -- cat /fixed/value, output: ^old}
  - at: 25s
    run: |
      fault slow-link worker-1 cp-1 450ms
      kubectl annotate pod p refresh=now
      sleep 0.5; kubectl delete pod p
  - {at: 1m, run: fault heal; kubectl create -f pod.yaml}
  - {at: 70s, run: kubectl delete pod p; kubectl delete configmap fixed; sh create.sh new}
  - {at: 90s, run: kubectl exec p -- cat /fixed/value, output: ^new}
