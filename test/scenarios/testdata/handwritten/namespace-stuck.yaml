ksim: 1
name: namespace-stuck
duration: 12m
cluster: {kubernetes: v1.36, topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: shop}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: dead, namespace: shop}
    spec: {nodeName: worker-1, containers: [{name: c, image: x}]}
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: conf, namespace: shop}
    data: {a: b}
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: held, namespace: shop, finalizers: [example.com/hold]}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - {name: delete, at: 3m, run: kubectl delete namespace shop --wait=false}
  - {name: start, at: 8m, run: fault start worker-1}
expect:
  - {name: nothing else goes before the pods, always: 'configmaps.exists(c, c.metadata.name == "conf")', between: [3m, 8m]}
  - {name: the pod waits for its kubelet, always: 'pods.exists(p, p.metadata.name == "dead" && has(p.metadata.deletionTimestamp))', between: [3m10s, 8m]}
  - {name: then the rest goes, finally: '!configmaps.exists(c, c.metadata.name == "conf")'}
  - {name: but not what somebody holds, finally: 'configmaps.exists(c, c.metadata.name == "held")'}
