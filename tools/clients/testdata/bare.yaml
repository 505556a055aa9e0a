# An API server and etcd alone, as controller-runtime's envtest starts them: ksim test bare.yaml -- go test ./...
ksim: 1
name: bare
cluster:
  install: systemd
  topology: single
  workers: 0
  flags:
    kube-apiserver: {disable-admission-plugins: ServiceAccount}
steps:
  - {at: 0s, run: ssh cp-1 systemctl stop kube-controller-manager kube-scheduler}
