# The Job controller leaves a Job alone whose managedBy names another controller.
# Source: seen with the real programs of v1.34.3; pkg/controller/job/job_controller.go managedByExternalController.
ksim: 1
name: job-managed-by-another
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
      managedBy: example.com/queue
    END
- {after: 10s, run: kubectl get pods, output: No resources found}
