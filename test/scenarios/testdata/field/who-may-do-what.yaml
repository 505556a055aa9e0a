# A user's name grants nothing, a RoleBinding applies to its own Namespace, the default bindings can be removed, and Pod Security also
# checks updates.
# Source: plugin/pkg/auth/authorizer/rbac/bootstrappolicy, pkg/endpoints/request of k8s.io/apiserver, k8s.io/pod-security-admission
ksim: 1
name: who-may-do-what
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      add_user() {
        openssl genrsa -out u.key 2048
        openssl req -new -key u.key -subj "/CN=$2" -out u.csr
        echo "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: $1}, spec: {
          request: $(base64 -w0 u.csr), signerName: kubernetes.io/kube-apiserver-client, usages: [client auth]}}" | kubectl create -f -
        kubectl certificate approve $1
        sleep 3
        kubectl get csr $1 -o jsonpath='{.status.certificate}' | base64 -d > u.crt
        kubectl config set-credentials $1 --client-key=u.key --client-certificate=u.crt --embed-certs=true
        kubectl config set-context $1 --cluster=kubernetes --user=$1
      }
      add_user dev kubernetes-dev
      add_user monitor system:monitor
      kubectl create namespace team
      kubectl create rolebinding dev -n team --clusterrole view --user kubernetes-dev
  - {run: kubectl --context monitor get secrets, exit: 1, output: Forbidden}
  - {run: kubectl --context dev get namespace default, exit: 1, output: 'Forbidden.* in the namespace "default"'}
  - {run: kubectl --context dev get namespace team}
  - {run: "curl -sk https://cp-1:6443/livez", output: ^ok}
  - {run: "curl -sk https://cp-1:6443/livez/etcd", output: forbidden}
  - {run: "kubectl run p -n team --image nginx; kubectl label namespace team pod-security.kubernetes.io/enforce=restricted; sleep 5"}
  - {run: kubectl label pod p -n team a=b}
  - {run: "kubectl set image pod/p -n team p=nginx:1.27", exit: 1, output: violates PodSecurity}
  - {run: kubectl debug p -n team --image busybox, exit: 1, output: violates PodSecurity}
  - {run: "kubectl delete clusterrolebinding system:public-info-viewer; curl -sk https://cp-1:6443/livez", output: forbidden}
