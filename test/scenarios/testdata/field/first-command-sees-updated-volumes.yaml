# A kubelet updates the volumes of every pod, whatever its image and namespace, and whether or not a command has run in it. It does so
# at the pod's next sync, and only while it can reach the API server.
ksim: 1
name: first-command-sees-updated-volumes
cluster: {topology: single, workers: 1}
duration: 8m
steps:
  - run: |
      start() {
        kubectl run $2 -n $1 --image=$3 --override-type=strategic --overrides='{"spec": {
          "containers": [{"name": "'$2'", "volumeMounts": [{"name": "c", "mountPath": "/c"}, {"name": "s", "mountPath": "/s"}]}],
          "volumes": [{"name": "c", "configMap": {"name": "c"}}, {"name": "s", "secret": {"secretName": "s"}}]}}'
      }
      for namespace in default kube-system; do
        kubectl create configmap c -n $namespace --from-literal=k=old
        kubectl create secret generic s -n $namespace --from-literal=k=old
      done
      start default early example.com/app:1
      start default late example.com/app:1
      start kube-system addon nginx:1.28
      start kube-system cut-off nginx:1.28
  - at: 30s
    run: |
      for namespace in default kube-system; do
        kubectl patch configmap c -n $namespace -p '{"data": {"k": "new"}}'
        kubectl patch secret s -n $namespace -p '{"stringData": {"k": "new"}}'
      done
      kubectl exec early -- cat /c/k /s/k
    output: oldold
  - at: 31s
    run: kubectl delete pod early --wait=false
  - at: 3m
    run: kubectl exec late -- cat /c/k /s/k
    output: newnew
  - at: 3m
    run: kubectl exec -n kube-system addon -- cat /c/k /s/k
    output: newnew
  - at: 4m
    run: |
      fault partition worker-1 cp-1
      kubectl patch configmap c -n kube-system -p '{"data": {"k": "unseen"}}'
  - at: 7m
    on: worker-1
    run: crictl exec $(crictl ps -q --name cut-off) cat /c/k /s/k
    output: newnew
expect:
  - {name: the pod is still there, finally: 'pods.exists(p, p.metadata.name == "late")'}
