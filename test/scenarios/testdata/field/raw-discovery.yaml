# The API server answers the paths of discovery, also for definitions and APIServices.
ksim: 1
name: raw-discovery
cluster: {topology: single, workers: 1}
steps:
  - {at: 10s, run: kubectl get --raw /api/v1, output: '"kind":"APIResourceList".*"name":"pods/eviction"'}
  - {after: 1s, run: kubectl get --raw /apis, output: '"kind":"APIGroupList"'}
  - after: 1s
    run: |
      kubectl apply -f - <<EOF
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: widgets.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: widgets, kind: Widget}
        versions:
          - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
          - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
      ---
      apiVersion: apiregistration.k8s.io/v1
      kind: APIService
      metadata: {name: v1.gone.example.com}
      spec: {group: gone.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 100,
        service: {name: gone, namespace: default}}
      EOF
  - {after: 1s, run: kubectl api-versions, output: 'example.com/v1\nexample.com/v1beta1\n'}
  - after: 1s
    run: kubectl api-resources --api-group example.com 2>&1
    exit: 1 # as the real kubectl, if any APIService does not answer
    output: 'KIND\nwidgets +example.com/v1 +true +Widget\nerror: unable to retrieve the complete list .* gone.example.com/v1'
  - {after: 1s, run: kubectl get --raw /apis/gone.example.com/v1 2>&1 || true, output: ServiceUnavailable}
  - {after: 1s, run: kubectl get --raw /apis/example.com/v1, output: '"storageVersionHash":"gIwvi5rymmg="'}
