# A watch of CustomResourceDefinitions is served by the watch cache, so it stays open and silent when etcd loses its quorum.
# Source: apiextensions-apiserver pkg/registry/customresourcedefinition/etcd.go (storage behind a cacher); seen with
# kube-apiserver v1.34.3 on three members of etcd 3.4.16, two of them killed.
ksim: 1
name: crd-watch-without-quorum
cluster: {controlPlanes: 3, workers: 1}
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
                spec: {type: object}
steps:
  - {at: 10s, background: true, run: "timeout 25 kubectl --server https://cp-1:6443 get crd -w > /tmp/seen 2>&1; echo status $? >> /tmp/seen"}
  - {at: 15s, run: fault crash cp-2 cp-3}
  - at: 40s
    run: |
      cat /tmp/seen
    exit: 0
    output: status 124
expect: [{name: the steps above hold, finally: 'true', steady: true}]
