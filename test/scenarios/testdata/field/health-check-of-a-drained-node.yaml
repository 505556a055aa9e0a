# Only kubeadm v1.30.0 refuses an upgrade because no node can run its test Job. Earlier releases ignore the result, and
# later ones skip the check (cmd/kubeadm/app/phases/upgrade/health.go).
ksim: 1
name: health-check-of-a-drained-node
params: {release: v1.29.1, status: 0}
# also: release=v1.30.0 status=2
# also: release=v1.30.1 status=0
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 0}
duration: 1m
steps:
  - {at: 1s, on: cp-1, run: "kubectl cordon cp-1; kubeadm upgrade plan; echo status $?", output: "^status ${status}$"}
expect:
  - {name: the API server works, finally: 'api.ready["cp-1"]'}
