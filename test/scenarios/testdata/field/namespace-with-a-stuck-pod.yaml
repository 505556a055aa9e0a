# The condition of a namespace whose pod does not terminate quotes the error without a prefix.
# Source: deleteAllContent in pkg/controller/namespace/deletion/namespaced_resources_deleter.go, v1.36
ksim: 1
name: namespace-with-a-stuck-pod
cluster: {topology: single, workers: 1, kubernetes: v1.36}
steps:
  - {at: 1s, run: kubectl create namespace x; sleep 2; kubectl -n x run p --image nginx}
  - {at: 20s, on: worker-1, run: systemctl stop kubelet}
  - {at: 30s, run: kubectl delete namespace x --wait=false}
  - {at: 2m, run: kubectl get namespace x -o json, output: "1 remaining: unexpected items still remain in namespace: x"}
