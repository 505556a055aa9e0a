# Without a kubeconfig, kubectl in a pod asks the Service kubernetes as the pod's ServiceAccount, in the pod's namespace.
ksim: 1
name: kubectl-in-a-pod
duration: 20s
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Namespace, metadata: {name: team}}
    ---
    {apiVersion: v1, kind: ServiceAccount, metadata: {name: tool, namespace: team}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: tool, namespace: team}
    spec: {serviceAccountName: tool, containers: [{name: c, image: example.com/tools, command: [sleep, 1h]}]}
steps:
  - {at: 3s, run: kubectl exec -n team tool -- kubectl get pods, exit: 1, output: 'User "system:serviceaccount:team:tool" cannot list resource "pods" .* namespace "team"'}
  - {after: 0s, run: "kubectl create rolebinding tool -n team --clusterrole view --serviceaccount team:tool; sleep 1"}
  - {after: 0s, run: kubectl exec -n team tool -- kubectl get pods, output: tool +1/1 +Running}
