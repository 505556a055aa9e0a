# As a real v1.34 server: health checks obey --request-timeout, and SIGTERM does not end the wait for etcd at startup.
ksim: 1
name: apiserver-waits-for-etcd
duration: 2m
cluster:
  kubernetes: v1.34
  install: systemd
  topology: single
  workers: 1
  flags: {kube-apiserver: {request-timeout: 10s, etcd-healthcheck-timeout: 30s}}
steps:
  - {at: 0s, run: ssh cp-1 systemctl stop etcd}
  - {at: 10s, run: kubectl get --raw /livez, exit: 1, output: 'Error from server \(Timeout\)'}
  - {at: 30s, run: "timeout 5 kubectl get --raw '/api/v1/namespaces?timeout=2s'", exit: 1}
  - {run: "kubectl get --raw '/livez?timeout=x'", exit: 1, output: invalid timeout}
  - {at: 40s, run: fault kill kube-apiserver@cp-1}
  - {at: 55s, run: ssh cp-1 systemctl stop kube-apiserver}
  - {run: ssh cp-1 journalctl -u kube-apiserver -n 5, output: 'Error creating leases: error creating storage factory'}
