ksim: 1
name: kubectl-after-upgrade
title: After an upgrade tables are those of the new server, and messages still those of the old kubectl
cluster: {kubernetes: v1.29, topology: single, workers: 1}
manifests:
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: once}
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: c, image: busybox, command: [sleep, "5"]}]
steps:
  - name: the table of v1.29 has no status
    at: 30s
    run: kubectl get jobs
    output: '^NAME +COMPLETIONS'
  - name: the API server is upgraded
    after: 1s
    run: |
      ssh cp-1 "sed -i s/v1.29.0/v1.30.0/ /etc/kubernetes/manifests/kube-apiserver.yaml"
      sleep 60
  - name: the table of v1.30 has one
    after: 1s
    run: kubectl get jobs
    output: '^NAME +STATUS +COMPLETIONS'
  - name: kubectl is what it was
    after: 1s
    run: kubectl version
    output: 'Client Version: v1.29.0[\s\S]*Server Version: v1.30.0'
  - name: what a dry run writes is kubectl's
    after: 1s
    run: kubectl create namespace x --dry-run=client -o yaml
    output: 'creationTimestamp: null'
