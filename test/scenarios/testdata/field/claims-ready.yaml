# At time zero a StatefulSet with claims runs like any other workload, and its pod was never refused by the scheduler.
ksim: 1
name: claims-ready
duration: 20s
cluster: {workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: db, image: postgres:16}]}
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
steps:
  - {at: 10s, run: "kubectl get events --field-selector reason=FailedScheduling", output: No resources found}
expect:
  - {name: it is ready from the start, always: podsOf("db").ready().size() == 1}
