# The API server refuses a custom resource that breaks a rule of x-kubernetes-validations.
# Source: apiextensions-apiserver pkg/apiserver/schema/cel/validation.go; seen with kube-apiserver v1.34.3.
ksim: 1
name: crd-rule-is-enforced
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
                spec: {type: object, properties: {min: {type: integer}, max: {type: integer}}, x-kubernetes-validations: [{rule: self.min <= self.max, message: min above max}]}
steps:
  - at: 5s
    run: |
      echo '{"apiVersion": "example.com/v1", "kind": "Pool", "metadata": {"name": "a"}, "spec": {"min": 3, "max": 1}}' | kubectl apply -f -
    exit: 1
    output: min above max
expect: [{name: the steps above hold, finally: 'true', steady: true}]
