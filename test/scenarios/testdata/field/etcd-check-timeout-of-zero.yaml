# Source: apiserver pkg/storage/storagebackend/factory/etcd3.go.
ksim: 1
name: etcd-check-timeout-of-zero
title: A timeout of 0 for the API server's checks of etcd means the default
cluster:
  workers: 0
  flags: {kube-apiserver: {etcd-healthcheck-timeout: 0s, etcd-readycheck-timeout: 0s}}
duration: 10s
steps:
  - {run: kubectl get --raw /readyz, output: ^ok}
