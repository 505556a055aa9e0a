# After a reboot, the kubelet admits the oldest pods first. An emptyDir keeps its files, unless its medium is Memory.
ksim: 1
name: reboot-keeps-the-oldest-pod
duration: 4m
cluster: {controlPlanes: 1, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: old}
    spec:
      containers: [{name: c, image: nginx, volumeMounts: [{name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}]}]
      volumes: [{name: disk, emptyDir: {}}, {name: memory, emptyDir: {medium: Memory}}]
steps:
  - {at: 5s, run: kubectl exec old -- sh -c 'mkdir /memory/dir; touch /disk/file /memory/dir/file' && kubectl run new --image nginx}
  - at: 1m
    run: |
      ssh worker-1 'echo "maxPods: 1" >> /var/lib/kubelet/config.yaml'
      fault reboot worker-1 --for 30s
  - {at: 3m, run: kubectl get pods, output: '(?s)new +0/1 +OutOfpods.*old +1/1'}
  - {at: 3m1s, run: kubectl exec old -- test -e /disk/file}
  - {at: 3m2s, run: kubectl exec old -- test ! -e /memory/dir}
