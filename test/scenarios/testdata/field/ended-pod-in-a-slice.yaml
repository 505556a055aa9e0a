# A pod that has ended is taken out of the EndpointSlice of its Service.
# Source: seen with the real programs of v1.34.3; k8s.io/endpointslice/util ShouldPodBeInEndpoints.
ksim: 1
name: ended-pod-in-a-slice
cluster: {kubernetes: v1.34.3, topology: single, workers: 2}
steps:
- at: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: v1
    kind: Service
    metadata: {name: x}
    spec: {selector: {app: x}, ports: [{port: 80}]}
    END
- after: 1s
  run: |
    kubectl apply -f - <<'END'
    apiVersion: batch/v1
    kind: Job
    metadata: {name: x}
    spec:
      template:
        metadata: {labels: {app: x}, annotations: {container.ksim.dev/c: runs=1s exits=0 stops=100ms}}
        spec: {restartPolicy: Never, containers: [{name: c, image: nginx}]}
      backoffLimit: 0
    END
- {after: 20s, run: 'kubectl get endpointslices -l kubernetes.io/service-name=x -o jsonpath=''[{.items[*].endpoints[*].targetRef.name}]''', output: '\[\]'}
