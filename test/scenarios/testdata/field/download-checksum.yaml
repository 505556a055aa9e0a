ksim: 1
name: download-checksum
title: A downloaded binary matches its published checksum, and not that of another release
duration: 1m
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      curl -sLO https://dl.k8s.io/release/v1.36.0/bin/linux/amd64/kubectl
      curl -sLO https://dl.k8s.io/release/v1.36.0/bin/linux/amd64/kubectl.sha256
      echo "$(cat kubectl.sha256)  kubectl" | sha256sum --check
    output: 'kubectl: OK'
  - at: 30s
    run: |
      curl -sLO https://dl.k8s.io/release/v1.35.0/bin/linux/amd64/kubectl
      echo "$(cat kubectl.sha256)  kubectl" | sha256sum --check
    exit: 1
    output: 'kubectl: FAILED'
