# Source: pkg/kubelet/kubelet_pods.go, makeEnvironmentVariables
# also: n=31
ksim: 1
name: service-variables
duration: 1m
params: {n: 1}
cluster: {topology: single, workers: "${n}"}
steps:
  - {at: 1s, run: kubectl create service clusterip early --tcp=80}
  - {at: 2s, run: kubectl run web --image=nginx}
  - {at: 20s, run: kubectl create service clusterip late --tcp=80}
  - name: a container has the variables of the Services that existed when it started
    at: 30s
    run: kubectl exec web -- env | grep EARLY_SERVICE_HOST
  - name: and not those of later ones
    at: 31s
    run: "! kubectl exec web -- env | grep LATE_SERVICE_HOST"
