# With --endpoint-reconciler-type=none, the API server creates the kubernetes Service, but never touches its endpoints.
ksim: 1
name: endpoint-reconciler-none
cluster: {topology: single, workers: 1}
duration: 4m
steps:
  - at: 1s
    on: cp-1
    run: sed -i 's/^    - kube-apiserver$/&\n    - --endpoint-reconciler-type=none/' /etc/kubernetes/manifests/kube-apiserver.yaml
  - {at: 80s, on: admin, run: kubectl delete service kubernetes}
  - {at: 100s, on: admin, run: kubectl get service kubernetes, output: "10.96.0.1"}
  - at: 101s
    on: admin
    run: |
      echo '{apiVersion: v1, kind: Endpoints, metadata: {name: kubernetes},
        subsets: [{addresses: [{ip: 10.0.0.11}], ports: [{name: https, port: 6443}]}]}' | kubectl apply -f -
  - {at: 2m, on: cp-1, run: "crictl stop --timeout 30 $(crictl ps -q --name kube-apiserver)"}
  - {at: 3m50s, on: admin, run: kubectl get endpoints kubernetes, output: "10.0.0.11:6443"}
