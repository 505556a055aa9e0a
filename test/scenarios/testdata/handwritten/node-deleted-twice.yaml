# The pod collector waits 40 s for a node that is missing, then asks whether it is: that it was there in between is no
# reason to wait anew.
ksim: 1
name: node-deleted-twice
duration: 2m30s
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      containers: [{name: c, image: nginx}]
steps:
  - {name: gone, at: 50s, run: kubectl delete node worker-1}
  - {name: back, at: 1m2s, run: ssh worker-1 systemctl restart kubelet}
  - {name: gone again, at: 1m20s, run: kubectl delete node worker-1}
expect:
  - {name: the pod goes 40 s after the node was first missed, eventually: '!pods.exists(p, p.metadata.name == "bare")', between: [1m30s, 1m50s]}
