# With a low kube-api-qps, the run used to begin while nodes still had the taint not-ready, so that pods avoided them.
ksim: 1
name: slow-controller-manager-at-start
duration: 10s
cluster:
  controlPlanes: 1
  workers: 40
  flags:
    kube-controller-manager: {kube-api-qps: 2, kube-api-burst: 2}
steps:
  - name: no node has the taint
    at: 0s
    run: "! kubectl get nodes -o yaml | grep -q node.kubernetes.io/not-ready"
