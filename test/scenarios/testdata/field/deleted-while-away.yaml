ksim: 1
name: deleted-while-away
title: What a kubelet does that was away while its pods were deleted
params: {v: v1.36, gone: 37s, late: Completed}
# also: v=v1.22 gone=37s
# also: v=v1.20 gone=66s
# also: v=v1.16 gone=66s late=DeadlineExceeded
# also: v=v1.12 gone=66s late=DeadlineExceeded
duration: 3m
cluster: {kubernetes: "${v}", topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: forced, annotations: {container.ksim.dev/c: stops=never}}
    spec: {containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: graceful, annotations: {container.ksim.dev/c: stops=never}}
    spec: {terminationGracePeriodSeconds: 20, containers: [{name: c, image: "app:1"}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: late}
    spec: {activeDeadlineSeconds: 100, containers: [{name: c, image: "app:1"}]}
steps:
  - {at: 10s, run: ssh worker-1 systemctl stop kubelet}
  - {at: 15s, run: "kubectl delete pod forced --force --grace-period=0; kubectl delete pod graceful --wait=false"}
  - {at: 30s, run: ssh worker-1 systemctl start kubelet}
  - {at: 2m30s, run: kubectl get pods, output: "late +0/1 +${late}"}
expect:
  - name: the container of a pod deleted by force gets 2 s, up to v1.21 its whole grace period
    eventually: '!machines["worker-1"].containers.exists(c, c.pod == "forced" && c.running)'
    between: [32s, "${gone}"]
  - name: that of one deleted gracefully gets its grace period from the kubelet's start on
    eventually: '!machines["worker-1"].containers.exists(c, c.pod == "graceful" && c.running)'
    between: [50s, 54s]
