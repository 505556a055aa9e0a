# kubectl says what an operator would make of a custom resource: when that is created, and when a wait for it is in vain.
ksim: 1
name: operators-that-are-missing
duration: 10s
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: clusters.postgresql.cnpg.io}
    spec:
      group: postgresql.cnpg.io
      scope: Namespaced
      names: {plural: clusters, kind: Cluster}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
steps:
  - at: 1s
    run: "echo '{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: db}}' | kubectl apply -f -"
    output: 'ksim only stores a Cluster: its operator does not run, so nothing creates the pods db-1 .* the Secret db-app'
  - {after: 0s, run: kubectl wait cluster db --for condition=Ready --timeout 2s, exit: 1, output: (?s)its operator does not run.*timed out}
