# The kubelet also updates the volumes of a pod whose container keeps crashing, so CoreDNS recovers without being deleted.
# Source: kubernetes.io/docs/concepts/configuration/configmap, "Mounted ConfigMaps are updated automatically"
ksim: 1
name: corefile-is-corrected
cluster: {workers: 1, addons: true}
params: {get: "kubectl -n kube-system get configmap coredns -o yaml"}
steps:
  - at: 10s
    run: |
      ${get} | sed 's/kubernetes cluster/kubernets cluster/' | kubectl replace -f -
      kubectl -n kube-system delete pods -l k8s-app=kube-dns
  - {at: 1m, run: kubectl -n kube-system get deployment coredns, output: 0/2}
  - {run: "${get} | sed 's/kubernets/kubernetes/' | kubectl replace -f -"}
  - {at: 4m, run: kubectl -n kube-system get deployment coredns, output: 2/2}
