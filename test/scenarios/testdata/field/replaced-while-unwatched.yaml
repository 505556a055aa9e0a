ksim: 1
name: replaced-while-unwatched
title: Objects are deleted and made again under their names while the scheduler or the controllers have no watch
params: {release: v1.36}
# also: release=v1.34
# also: release=v1.20
# also: release=v1.13
duration: 6m
cluster:
  kubernetes: "${release}"
  topology: single
  workers: 1
  flags: {kube-scheduler: {leader-elect: false}, kube-controller-manager: {leader-elect: false}}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: x}]}}
steps:
  - at: 5s
    name: a child that goes with its parent
    run: |
      kubectl create configmap parent
      cat > child.yaml <<EOF
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: child
        ownerReferences:
          - {apiVersion: v1, kind: ConfigMap, name: parent, uid: $(kubectl get configmap parent -o jsonpath='{.metadata.uid}')}
      EOF
      kubectl create -f child.yaml
  - {at: 10s, run: fault pause kube-scheduler@cp-1 --for 90s}
  - {at: 20s, run: fault kill kube-apiserver@cp-1}
  - {at: 50s, run: kubectl delete pod db-0 --force --grace-period 0}
  - {at: 2m, run: fault pause kube-controller-manager@cp-1 --for 90s}
  - {at: 2m10s, run: fault kill kube-apiserver@cp-1}
  - {at: 2m40s, run: kubectl delete -f child.yaml && kubectl create -f child.yaml}
  - {at: 5m, run: kubectl delete configmap parent}
  - {name: the new child is collected, at: 5m30s, run: kubectl get configmap child, exit: 1}
expect:
  - {name: db-0 runs again, finally: podsOf("db").ready().size() == 1}
