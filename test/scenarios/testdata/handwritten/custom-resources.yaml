ksim: 1
name: custom-resources
title: A definition makes a kind, its schema decides what is stored, and its end is the end of all objects
duration: 2m
cluster: {topology: stacked, workers: 1}
manifests:
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      names: {plural: widgets, kind: Widget, shortNames: [wd], categories: [all]}
      scope: Namespaced
      versions:
        - name: v1
          served: true
          storage: true
          subresources: {status: {}}
          additionalPrinterColumns:
            - {name: Size, type: integer, jsonPath: .spec.size}
            - {name: Color, type: string, jsonPath: .spec.color, priority: 1}
            - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
          schema:
            openAPIV3Schema:
              type: object
              required: [spec]
              properties:
                spec:
                  type: object
                  required: [size]
                  properties:
                    size: {type: integer, minimum: 1, maximum: 9}
                    color: {type: string, enum: [red, blue], default: red}
                    tags: {type: array, items: {type: string, pattern: "^[a-z]+$"}}
                status: {type: object, x-kubernetes-preserve-unknown-fields: true}
        - name: v1alpha1
          served: true
          storage: false
          schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: team}
    ---
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: one}
    spec: {size: 3}
    ---
    apiVersion: example.com/v1alpha1
    kind: Widget
    metadata: {name: old, namespace: team}
    spec: {size: 5}
files:
  admin:
    bad.yaml: |
      apiVersion: example.com/v1
      kind: Widget
      metadata: {name: bad}
      spec: {size: 10, color: green, tags: [a, B]}
    unknown.yaml: |
      apiVersion: example.com/v1
      kind: Widget
      metadata: {name: bad}
      spec: {size: 1, weight: 2}
    two.yaml: |
      apiVersion: example.com/v1
      kind: Widget
      metadata: {name: two}
      spec: {size: 2}
    both.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: gears.example.com}
      spec:
        group: example.com
        names: {plural: gears, kind: Gear}
        scope: Cluster
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
      ---
      apiVersion: example.com/v1
      kind: Gear
      metadata: {name: g}
steps:
  - {at: 1s, run: kubectl get widgets, output: "^NAME +SIZE +AGE\none +3 +\\d+s$"}
  - {at: 2s, run: kubectl get wd -A -o wide, output: "default +one +3 +red +\\d+s\nteam +old +5"}
  - {at: 3s, run: kubectl apply -f bad.yaml, exit: 1, output: "spec.color: Unsupported value: \"green\": supported values: \"red\", \"blue\""}
  - {at: 4s, run: kubectl apply -f bad.yaml, exit: 1, output: "spec.size in body should be less than or equal to 9"}
  - {at: 5s, run: kubectl apply -f bad.yaml, exit: 1, output: "spec.tags\\[1\\] in body should match"}
  - {at: 6s, run: kubectl apply -f unknown.yaml, exit: 1, output: 'strict decoding error: unknown field "spec.weight"'}
  - {at: 6500ms, run: kubectl explain widget.spec, output: "color\t<string>\n  enum: red, blue\n"}
  - {at: 7s, run: kubectl apply -f two.yaml, output: "widget.example.com/two created"}
  - {at: 8s, run: kubectl apply -f two.yaml, output: "widget.example.com/two unchanged"}
  - {at: 9s, run: kubectl get all, output: "widget.example.com/two"}
  - {at: 10s, run: kubectl get widgets.example.com two -o yaml, output: "apiVersion: example.com/v1\n"}
  - {at: 11s, run: kubectl apply -f both.yaml, exit: 1, output: "no matches for kind \"Gear\" in version \"example.com/v1\"\nensure CRDs are installed first"}
  - {at: 15s, run: kubectl apply -f both.yaml, output: "gear.example.com/g created"}
  - {at: 20s, run: kubectl delete ns team}
  - {at: 30s, run: kubectl get wd -A, output: "one"}
  - {at: 40s, run: "fault kill kube-apiserver@cp-1; fault kill kube-apiserver@cp-2; fault kill kube-apiserver@cp-3"}
  - {at: 1m20s, run: kubectl get wd two, output: "two +2"}
  - {at: 1m30s, run: kubectl delete crd widgets.example.com}
  - {at: 1m45s, run: kubectl get wd, exit: 1, output: "the server doesn't have a resource type \"wd\""}
expect:
  - {name: the pods do not mind, always: 'nodes.size() == 4'}
