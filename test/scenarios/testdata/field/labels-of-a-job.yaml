# A Job without labels gets those of its template, including the generated ones, so that it can be selected by job-name.
# Source: seen with the real programs of v1.34.3; pkg/apis/batch/v1/defaults.go, pkg/registry/batch/job/strategy.go generateSelector.
ksim: 1
name: labels-of-a-job
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: batch/v1
    kind: Job
    metadata: {name: x}
    spec:
      template:
        metadata: {labels: {app: x}, annotations: {container.ksim.dev/c: runs=2h exits=0 stops=100ms}}
        spec: {restartPolicy: Never, containers: [{name: c, image: nginx}]}
    END
- {after: 1s, run: kubectl get jobs -l job-name=x -o name, output: job.batch/x}
