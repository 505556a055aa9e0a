# etcd may apply a write after the API server has given up waiting for it. The controllers of definitions see it all the
# same, because they watch (apiextensions-apiserver pkg/controller/finalizer).
ksim: 1
name: definition-written-late
cluster: {topology: single, install: systemd, workers: 1}
duration: 2m
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: shops.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: shops, singular: shop, kind: Shop}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
steps:
  - {at: 3s, run: fault slow-disk cp-1 8s; kubectl delete crd shops.example.com --wait=false, exit: 1, output: timed out}
  - {run: fault heal}
  - {after: 1m, run: kubectl get crd, output: No resources found}
