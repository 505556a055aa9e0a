# A container is ready after successThreshold good answers in a row, not after the first (pkg/kubelet/prober/worker.go).
ksim: 1
name: success-threshold
duration: 90s
cluster: {topology: single, workers: 1}
files:
  admin:
    slow.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: slow}
      spec:
        containers:
          - name: web
            image: nginx
            readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 20, successThreshold: 3}
steps:
  - {at: 10s, run: kubectl apply -f slow.yaml}
expect:
  - name: the pod is ready only after further answers
    eventually: pods.filter(p, p.metadata.name == "slow").ready().size() == 1
    between: [20s, 80s]
