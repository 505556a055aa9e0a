# A deletion, or a shorter grace period, ends what the kubelet does for the pod; up to v1.25 it waits. Source:
# pkg/kubelet/pod_workers.go ("Cancelling current pod sync"), v1.36.
ksim: 1
name: delete-while-busy
cluster: {kubernetes: v1.36, topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: pulling, annotations: {container.ksim.dev/c: "pulls=10m"}}
    spec: {containers: [{name: c, image: "shop/model:70b"}]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: stubborn, annotations: {container.ksim.dev/c: "stops=never"}}
    spec: {terminationGracePeriodSeconds: 600, containers: [{name: c, image: nginx}]}
steps:
  - {at: 20s, run: kubectl delete pod pulling stubborn --wait=false}
  - {at: 40s, run: kubectl delete pod stubborn --grace-period=5 --wait=false}
expect:
  - {name: the pod that was still pulling is gone, finally: '!pods.exists(p, p.metadata.name == "pulling")'}
  - {name: the shorter grace period counts, finally: '!pods.exists(p, p.metadata.name == "stubborn")'}
duration: 2m
