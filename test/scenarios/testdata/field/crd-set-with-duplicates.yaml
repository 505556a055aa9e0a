# The API server refuses a custom resource that has the same item twice in a list of the type set.
# Source: apiextensions-apiserver pkg/apiserver/schema/listtype/validation.go; seen with kube-apiserver v1.34.3.
ksim: 1
name: crd-set-with-duplicates
cluster: {workers: 1}
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: pools.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: pools, kind: Pool}
      versions:
        - name: v1
          served: true
          storage: true
          schema:
            openAPIV3Schema:
              type: object
              properties:
                spec: {type: object, properties: {zones: {type: array, items: {type: string}, x-kubernetes-list-type: set}}}
steps:
  - at: 5s
    run: |
      echo '{"apiVersion": "example.com/v1", "kind": "Pool", "metadata": {"name": "a"}, "spec": {"zones": ["a", "a"]}}' | kubectl apply -f -
    exit: 1
    output: Duplicate value
expect: [{name: the steps above hold, finally: 'true', steady: true}]
