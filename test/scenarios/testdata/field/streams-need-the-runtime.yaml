# Containers keep running without containerd, but the kubelet cannot reach them or find their logs.
ksim: 1
name: streams-need-the-runtime
cluster: {topology: single, workers: 1}
steps:
  - {at: 5s, run: kubectl run web --image nginx && kubectl wait --for condition=Ready pod/web}
  - {on: worker-1, run: systemctl stop containerd}
  - {run: kubectl exec web -- true, exit: 1, output: containerd.sock}
  - {run: kubectl logs web, output: "^unable to retrieve container logs for containerd://"}
  - {run: kubectl logs -f web, output: "^unable to retrieve container logs for containerd://"}
  - {on: worker-1, run: systemctl start containerd}
  - {after: 5s, run: kubectl exec web -- true && kubectl logs web, output: worker process}
