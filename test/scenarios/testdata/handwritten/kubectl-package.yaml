ksim: 1
name: kubectl-package
title: kubectl is of the release of its machine's package
duration: 30s
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: kubectl version, output: "Client Version: v1.36.0"}
  - {at: 2s, run: "sed -i s/v1.../v1.33/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y --allow-downgrades kubectl=1.33.0"}
  - {at: 3s, run: kubectl version, output: "Client Version: v1.33.0"}
