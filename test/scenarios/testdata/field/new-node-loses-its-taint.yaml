# A pod that lacks room is tried again as soon as a new node loses its taint, although no taint has ever rejected the pod.
ksim: 1
name: new-node-loses-its-taint
# also: kubernetes=v1.22
cluster: {topology: single, workers: 1}
duration: 30s
steps:
  - at: 1s
    run: |
      kubectl taint nodes cp-1 node-role.kubernetes.io/control-plane- || kubectl taint nodes cp-1 node-role.kubernetes.io/master-
      kubectl run big --image=nginx --overrides='{"spec": {"containers": [{"name": "c", "image": "nginx", "resources": {"requests": {"cpu": 90}}}]}}'
  - name: the node starts with the taint not-ready, which the controller manager removes
    at: 10s
    run: |
      echo '{apiVersion: v1, kind: Node, metadata: {name: new}, status: {allocatable: {cpu: 100, memory: 8Gi, pods: 10}}}' | kubectl create -f -
  - {at: 20s, run: "kubectl get pod big -o jsonpath={.spec.nodeName}", output: ^new$}
