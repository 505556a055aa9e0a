# What a server decides is decided by its clock: whether a token is still good (the controller manager's), and how old the
# objects of a table are (the API server's).
ksim: 1
name: whose-clock
cluster: {kubernetes: v1.30, topology: single, workers: 3}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: old}
    spec: {nodeName: worker-1, containers: [{name: c, image: nginx}]}
steps:
  - {at: 10s, run: "ssh worker-3 kubeadm reset -f; kubectl delete node worker-3; fault skew-clock worker-3 30h"}
  - {at: 20s, run: 'ssh worker-3 "$(ssh cp-1 kubeadm token create --print-join-command)"', output: This node has joined the cluster}
  - {at: 2m, run: fault skew-clock cp-1 2h}
  - {at: 2m5s, run: kubectl run new --image=nginx}
  - {at: 2m10s, run: kubectl get pod old, output: ' 122m'}
  - {at: 2m11s, run: kubectl get pod new, output: ' [0-9]+s'}
duration: 3m
