# Before v1.22, a kubelet confirmed the deletion of a pod without containers, even if it was still pulling the image.
ksim: 1
name: delete-while-pulling-before-v1-22
duration: 2m
cluster: {kubernetes: v1.21, topology: single, workers: 1}
steps:
  - {at: 0s, run: "kubectl run pulling --image shop/model:70b --annotations container.ksim.dev/pulling=pulls=10m"}
  - {at: 20s, run: kubectl delete pod pulling --wait=false}
expect:
  - {name: the pod that was still pulling is gone, finally: '!pods.exists(p, p.metadata.name == "pulling")'}
