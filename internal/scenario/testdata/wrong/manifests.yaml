ksim: 1
name: manifests
cluster: {workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicaCount: 3
      replicas: three
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations:
            container.ksim.dev/web: "runs=soon"
            container.ksim.dev/wbe: "ready=5s"
        spec:
          containers: [{name: web, image: nginx}]
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: Bad_Name}
    spec:
      containers: []
    ---
    apiVersion: apps/v1
    kind: Deploymnt
    metadata: {name: x}
    ---
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: x}
    ---
    apiVersion: batch/v1beta1
    kind: CronJob
    metadata: {name: x}
    ---
    apiVersion: policy/v1beta1
    kind: PodSecurityPolicy
    metadata: {name: x}
    ---
    apiVersion: v1
    kind: List
    items: [3, {apiVersion: v1, kind: Pod, metadata: {name: yy}, spec: {hostPid: true, containers: []}}]
    ---
    apiVersion: v1
    kind: Deployment
    metadata: {name: x}
    ---
    just text
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: x, namespace: shopp}
    ---
    apiVersion: v1
    kind: Namespace
    metadata: {name: shop}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: x, namespace: shop}
  - |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      names: {plural: widgets, kind: Widget}
      scope: Namespaced
      versions:
        - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer}}}}}}}
    ---
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: early}
  - |
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: late}
    spec: {size: big, sise: 3}
    ---
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: later}
    spec: {size: big}
    ---
    apiVersion: example.com/v2
    kind: Widget
    metadata: {name: never}
  - ../outside.yaml
  - missing.yaml
  - |
    a: [
files:
  admn:
    x: text
  admin:
    y: {from: /etc/passwd}
    z: {fron: y}
