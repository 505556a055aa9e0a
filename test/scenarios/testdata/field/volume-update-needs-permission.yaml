# A kubelet that may no longer read a ConfigMap keeps the old files, even though its heartbeats succeed.
ksim: 1
name: volume-update-needs-permission
cluster: {topology: single, workers: 1}
steps:
  - run: |
      kubectl create configmap c --from-literal=k=old
      kubectl run app --image=example.com/app:1 --override-type=strategic --overrides='{"spec": {
        "containers": [{"name": "app", "volumeMounts": [{"name": "c", "mountPath": "/c"}]}],
        "volumes": [{"name": "c", "configMap": {"name": "c"}}]}}'
  - at: 20s
    run: |
      kubectl create clusterrole heartbeats --verb='*' --resource=leases,nodes,nodes/status,pods,pods/status,events,services
      kubectl create clusterrolebinding heartbeats --clusterrole=heartbeats --group=system:nodes
      ssh cp-1 sed -i s/Node,RBAC/RBAC/ /etc/kubernetes/manifests/kube-apiserver.yaml
  - at: 2m
    run: |
      kubectl patch configmap c -p '{"data": {"k": "new"}}'
  - at: 5m
    on: worker-1
    run: crictl exec $(crictl ps -q --name '^app') cat /c/k
    output: old
