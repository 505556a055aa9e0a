# An unavailable APIService keeps a namespace Terminating, although its contents are deleted, and kubectl api-versions omits it.
ksim: 1
name: namespace-waits-for-apiservice
cluster: {topology: single, workers: 1}
steps:
  - run: |
      kubectl create namespace x; kubectl create configmap c -n x; kubectl create namespace y
      kubectl apply -f - <<EOF
      apiVersion: apiregistration.k8s.io/v1
      kind: APIService
      metadata: {name: v1.example.com}
      spec: {group: example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 100, service: {name: api, namespace: default}}
      EOF
      kubectl delete namespace x --wait=false
  - after: 2m
    run: kubectl get namespace x -o jsonpath='{.status.conditions[0].reason} {.status.conditions[0].message}'
    output: '^DiscoveryFailed Discovery failed for some groups, 1 failing: unable .* example.com/v1: stale GroupVersion discovery'
  - {run: kubectl get configmap c -n x, exit: 1, output: not found}
  - {run: kubectl api-versions | grep example.com, exit: 1}
  - name: a server that ksim does not simulate is available if it has a ready pod
    run: kubectl run api --image registry.example.com/api:1; kubectl expose pod api --port 443
  - {after: 90s, run: kubectl get namespace x, exit: 1, output: not found}
  - {run: kubectl api-versions, output: example.com/v1}
  - name: so is one outside the cluster
    run: |
      kubectl delete service api; kubectl create service externalname api --external-name api.example.com
      kubectl get apiservice v1.example.com
    output: 'True'
  - {run: kubectl delete service api; kubectl delete namespace y --timeout 30s, exit: 1}
  - {after: 1m, run: kubectl delete apiservice v1.example.com}
  - {after: 70s, run: kubectl get namespace y, exit: 1, output: not found}
