# An API server corrects the port of the kubernetes Endpoints when it starts, but not while it runs.
ksim: 1
name: kubernetes-endpoints-port
cluster: {topology: stacked-3, workers: 1}
duration: 2m
steps:
  - at: 15s
    run: |
      kubectl patch endpoints kubernetes --type json -p '[{"op": "replace", "path": "/subsets/0/ports/0/port", "value": 1234}]'
  - {at: 40s, run: "kubectl get endpointslice kubernetes -o jsonpath={.ports[*].port}", output: ^1234$}
  - {run: fault kill kube-apiserver@cp-2}
  - {at: 100s, run: "kubectl get endpointslice kubernetes -o jsonpath={.ports[*].port}", output: ^6443$}
