# The garbage collector knows every kind that the API serves, custom ones included: objects of any kind can be deleted in
# the foreground and without their dependents, and what a custom resource owns follows it.
ksim: 1
name: owners-of-all-kinds
duration: 4m
cluster: {topology: single, workers: 1}
files:
  admin:
    shops.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: shops.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: shops, singular: shop, kind: Shop}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
    shop.sh: |
      # makes a Shop and a ConfigMap that belongs to it
      name=$1 namespace=${2:-default}
      printf 'apiVersion: example.com/v1\nkind: Shop\nmetadata: {name: %s}\n' $name | kubectl apply -f -
      owner="{apiVersion: example.com/v1, kind: Shop, name: $name, blockOwnerDeletion: true, uid: $(kubectl get shop $name -o jsonpath={.metadata.uid})}"
      printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, ownerReferences: [%s]}\n' $name "$owner" | kubectl apply -n $namespace -f -
steps:
  - {name: kinds that nothing acts on, at: 5s, run: kubectl create ingress shop --rule=shop.example/=shop:80; kubectl create role r --verb=get --resource=pods}
  - {name: deleted in the foreground, after: 1s, run: kubectl delete ingress shop --cascade=foreground --timeout=5s}
  - {name: without its dependents, after: 1s, run: kubectl delete role r --cascade=orphan --timeout=5s}
  - {name: a new kind, after: 1s, run: kubectl apply -f shops.yaml}
  - {name: is known within 30 s, after: 40s, run: sh shop.sh a; sh shop.sh b; sh shop.sh c; sh shop.sh d kube-public}
  - {name: a reference does not lead into another namespace, after: 5s, run: 'kubectl get configmap d -n kube-public 2>&1; kubectl get events -n kube-public', output: '(?s)configmaps "d" not found.*OwnerRefInvalidNamespace'}
  - {name: in the background, after: 1s, run: kubectl delete shop a; sleep 1; kubectl get configmap a, exit: 1, output: '"a" not found'}
  - {name: in the foreground the owner is last, after: 1s, run: kubectl delete shop b --cascade=foreground --timeout=5s && kubectl get configmap b, exit: 1, output: '"b" not found'}
  - {name: an orphan stays, after: 1s, run: 'kubectl delete shop c --cascade=orphan --timeout=5s; sleep 1; kubectl get configmap c -o jsonpath={.metadata.ownerReferences}.', output: '^\.$'}
  - {name: the kind goes with all that belongs to it, after: 1s, run: sh shop.sh e; kubectl delete crd shops.example.com; sleep 1; kubectl get configmap e, exit: 1, output: '"e" not found'}
