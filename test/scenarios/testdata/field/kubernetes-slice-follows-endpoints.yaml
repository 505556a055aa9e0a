# The API server derives the whole kubernetes EndpointSlice from the Endpoints, not only its addresses.
ksim: 1
name: kubernetes-slice-follows-endpoints
cluster: {topology: single, workers: 1}
duration: 3m
steps:
  - at: 1s
    run: |
      kubectl patch endpointslice kubernetes --type json -p '[{"op": "replace", "path": "/ports/0/port", "value": 1},
        {"op": "replace", "path": "/endpoints/0/conditions/ready", "value": false}]'
      kubectl label endpoints kubernetes endpointslice.kubernetes.io/skip-mirror-
  - at: 15s
    run: kubectl get endpointslice kubernetes -o jsonpath='{.ports[*].port} {.endpoints[*].conditions.ready}'
    output: ^6443 true$
  - {at: 16s, run: kubectl get endpoints kubernetes --show-labels, output: skip-mirror=true}
  - name: a slice of another address type is replaced
    at: 17s
    run: |
      kubectl delete endpointslice kubernetes
      echo '{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: kubernetes}, addressType: IPv6}' | kubectl create -f -
  - {at: 35s, run: kubectl get endpointslice kubernetes, output: IPv4 +6443}
  - {at: 40s, on: cp-1, run: sed -i s/6443/7443/ /etc/kubernetes/manifests/kube-apiserver.yaml}
  - at: 2m50s
    on: cp-1
    run: |
      sed s/6443/7443/ /etc/kubernetes/admin.conf > /root/config
      kubectl --kubeconfig /root/config get endpointslice kubernetes
    output: IPv4 +7443
