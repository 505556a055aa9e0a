# Report 37 of docs/trials/reports.md: https://github.com/kubeshop/kusk-gateway/issues/599
ksim: 1
name: namespace-with-a-finalizer
title: A namespace stays Terminating for a custom resource whose operator is gone
cluster: {kubernetes: v1.24, controlPlanes: 1, workers: 1}
duration: 2m
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: routes.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: routes, kind: Route}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
steps:
  - at: 1s
    run: |
      kubectl create namespace gateway
      kubectl -n gateway create deployment operator --image=nginx
      echo '{"apiVersion": "example.com/v1", "kind": "Route", "metadata": {"name": "a", "finalizers": ["example.com/cleanup"]}}' |
        kubectl -n gateway create -f -
      sleep 10; kubectl delete namespace gateway --wait=false
  - at: 1m30s
    run: kubectl describe namespace gateway
    output: "(?s)NamespaceDeletionDiscoveryFailure +False.*NamespaceDeletionGroupVersionParsingFailure +False.*\
      NamespaceDeletionContentFailure +False.*NamespaceContentRemaining +True.*routes.example.com has 1 resource instances.*\
      NamespaceFinalizersRemaining +True.*SomeFinalizersRemain"
expect:
  - {name: it stays, finally: 'namespaces.exists(n, n.status.phase == "Terminating")'}
