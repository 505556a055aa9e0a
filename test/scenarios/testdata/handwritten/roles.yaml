ksim: 1
name: roles
title: Who is not an administrator may do what the roles that are bound to him allow
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {containers: [{name: web, image: nginx}]}
steps:
  - name: a new cluster has the default roles, and those of kubeadm
    at: 10s
    run: |
      kubectl get clusterroles --no-headers | wc -l; kubectl get clusterrolebindings --no-headers | wc -l
      kubectl get roles -A --no-headers | wc -l
      kubectl describe clusterrole kubeadm:get-nodes | tail -1 | tr -s " "
    output: '^70\n55\n10\n nodes \[\] \[\] \[get\]$'
  - run: kubectl get pods --as dev
    exit: 1
    output: '^Error from server \(Forbidden\): pods is forbidden: User "dev" cannot list resource "pods" in API group ""
      in the namespace "default"$'
  - name: a Role opens its namespace
    run: |
      kubectl create role reader --verb=get,list --resource=pods
      kubectl create rolebinding dev-reads --role=reader --user=dev
      kubectl auth can-i list pods --as dev && kubectl get pods --as dev
    output: web +1/1
  - run: kubectl auth can-i list pods --as dev -n kube-system
    exit: 1
    output: ^no$
  - run: kubectl delete pod web --as dev
    exit: 1
    output: 'pods "web" is forbidden: User "dev" cannot delete resource "pods"'
  - name: view shows a service account everything but secrets
    run: |
      kubectl create serviceaccount robot
      kubectl create rolebinding robot-views --clusterrole=view --serviceaccount=default:robot
      kubectl auth can-i list secrets --as system:serviceaccount:default:robot ||
        kubectl auth can-i list deployments --as system:serviceaccount:default:robot
    output: "^no\nyes$"
  - name: a typing error in a binding is told
    run: |
      kubectl create clusterrolebinding ann-views --clusterrole=veiw --user=ann
      kubectl auth can-i list pods --as ann
    exit: 1
    output: '^no - RBAC: clusterrole.rbac.authorization.k8s.io "veiw" not found$'
