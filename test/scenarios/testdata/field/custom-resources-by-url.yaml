# Custom resources have URLs, for kubectl --raw and for curl.
ksim: 1
name: custom-resources-by-url
duration: 20s
cluster: {workers: 0}
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.org}
    spec:
      group: example.org
      scope: Cluster
      names: {plural: widgets, kind: Widget}
      versions:
        - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
        - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
steps:
  - at: 5s
    run: |
      echo '{"apiVersion": "example.org/v1", "kind": "Widget", "metadata": {"name": "a"}}' |
        kubectl create --raw /apis/example.org/v1/widgets -f -
  - {run: "kubectl get --raw /apis/example.org/v1/widgets | jq -r '.kind, .items[0].kind'", output: 'WidgetList\nWidget'}
  - {run: kubectl get --raw /apis/example.org/v1beta1/widgets/a, output: example.org/v1beta1}
  - {run: kubectl get --raw /apis/example.org/v2/widgets, exit: 1, output: NotFound}
  - {run: 'curl -sk https://cp-1:6443/apis/example.org/v1/widgets/a', output: 'cannot get resource'}
  - run: |
      kubectl create clusterrolebinding open --clusterrole cluster-admin --user system:anonymous
      curl -sk -X DELETE https://cp-1:6443/apis/example.org/v1/widgets/a
  - {run: kubectl get widget a, exit: 1, output: NotFound}
