# kubeadm gives the controller manager --requestheader-client-ca-file, so it needs no API server in order to start.
# Source: k8s.io/apiserver pkg/server/options/authentication.go; cmd/kubeadm/app/phases/controlplane/manifests.go
ksim: 1
name: controller-manager-without-api
cluster: {topology: single, workers: 1}
steps:
  - name: it loses its lock, restarts once and waits
    at: 1s
    run: ssh cp-1 'mv /etc/kubernetes/manifests/kube-apiserver.yaml /root; sleep 180; crictl ps --name kube-controller-manager'
    output: 'Running +kube-controller-manager +1 '
  - name: without the flag it cannot start
    run: |
      ssh cp-1 'sed -i /requestheader-client-ca-file/d /etc/kubernetes/manifests/kube-controller-manager.yaml
        sleep 60
        crictl logs $(crictl ps -aq --name kube-controller-manager | head -1)'
    output: unable to load configmap based request-header-client-ca-file
