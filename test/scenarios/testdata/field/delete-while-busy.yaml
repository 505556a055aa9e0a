# A deletion waits for an image pull, and a shorter grace period does not speed up a termination that has begun. The pod worker cancels
# its context, but SyncPod and SyncTerminatingPod do not pass that on to the runtime. Source: pkg/kubelet/kubelet.go, v1.36.
ksim: 1
name: delete-while-busy
cluster: {kubernetes: v1.36, topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: stubborn, annotations: {container.ksim.dev/c: "stops=never"}}
    spec: {terminationGracePeriodSeconds: 100, containers: [{name: c, image: nginx}]}
steps:
  - {at: 0s, run: "kubectl run pulling --image shop/model:70b --annotations container.ksim.dev/pulling=pulls=2m"}
  - {at: 20s, run: kubectl delete pod pulling stubborn --wait=false}
  - {at: 40s, run: kubectl delete pod stubborn --grace-period=5 --wait=false}
  - {at: 100s, run: kubectl get pods, output: '(?s)pulling .*Terminating.*stubborn .*Terminating'}
expect:
  - {name: both pods are gone in the end, finally: '!pods.exists(p, p.metadata.namespace == "default")'}
duration: 4m
