# In v1.25, a Job has the annotation batch.kubernetes.io/job-tracking, and no podReplacementPolicy.
# Source: seen with the real programs of v1.25.3; pkg/registry/batch/job/strategy.go.
ksim: 1
name: defaults-of-a-later-release
cluster: {kubernetes: v1.25.3, topology: single, workers: 2}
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
- {after: 1s, run: 'kubectl get job x -o jsonpath=''[{.spec.podReplacementPolicy}]''', output: '\[\]'}
- {after: 1s, run: kubectl get job x -o yaml, output: batch.kubernetes.io/job-tracking}
