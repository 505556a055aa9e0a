# What the certificates API refuses, and names in certificates and tokens that grant nothing by themselves.
# Source: pkg/apis/certificates, plugin/pkg/admission/certificates, plugin/pkg/auth/authenticator/token/bootstrap
ksim: 1
name: certificates-and-their-rights
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      openssl genrsa -out u.key 2048
      request() {
        openssl req -new -key u.key -subj "$1" -out u.csr
        echo "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: u},
          spec: {request: $(base64 -w0 u.csr), signerName: kubernetes.io/kube-apiserver-$2, $3}}" | kubectl create -f -
      }
  - {run: "request /CN=u/O=system:masters client 'usages: [client auth]'", exit: 1, output: system:masters group is not allowed}
  - {run: "request /CN=u client 'usages: [clientauth]'", exit: 1, output: Unsupported value}
  - {run: "request /CN=u client 'usages: [client auth], expirationSeconds: 60'", exit: 1, output: less than 600 seconds}
  - run: "request /CN=u client-kubelet 'usages: [digital signature, client auth]'; kubectl certificate approve u; sleep 2; kubectl get csr u"
    output: Approved,Failed
  - run: |
      ssh cp-1 'cd /etc/kubernetes/pki
        openssl genrsa -out /tmp/u.key 2048
        for subject in /O=dev /CN=system:kube-proxy /CN=system:apiserver; do
          openssl req -new -key /tmp/u.key -subj $subject -out /tmp/u.csr
          openssl x509 -req -in /tmp/u.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 1 -out /tmp/u.crt
          curl -s --cacert ca.crt --cert /tmp/u.crt --key /tmp/u.key -o /dev/null -w "%{http_code} " https://cp-1:6443/api/v1/secrets
        done'
    output: 403 403 403
  - run: |
      ssh cp-1 'kubeadm token create abcdef.0123456789abcdef
        curl -sk -H "Authorization: Bearer abcdef.0123456789abcdef" https://cp-1:6443/api/v1/secrets'
    output: 'User \\"system:bootstrap:abcdef\\" cannot list'
  - run: |
      ssh cp-1 'curl -sk -H "Authorization: Bearer abcdef.0123456789abcdee" https://cp-1:6443/api/v1/secrets'
    output: Unauthorized
  - name: a renewal keeps what was added to admin.conf
    run: |
      ssh cp-1 'export KUBECONFIG=/etc/kubernetes/admin.conf
        kubectl config set-context --current --namespace kube-system
        before=$(grep client-certificate-data $KUBECONFIG)
        kubeadm certs renew admin.conf
        test "$before" != "$(grep client-certificate-data $KUBECONFIG)"
        kubectl get pods'
    output: etcd-cp-1
  - name: a controller manager works under another name that has its role
    run: |
      kubectl create clusterrolebinding kcm --clusterrole system:kube-controller-manager --user kcm
      ssh cp-1 'kubeadm kubeconfig user --client-name kcm > /etc/kubernetes/controller-manager.conf
        crictl stop $(crictl ps -q --name kube-controller-manager)'
      kubectl create deployment web --image nginx
      kubectl rollout status deployment web --timeout 2m
