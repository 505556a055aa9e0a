# The messages are those of kube-apiserver v1.34.3.
ksim: 1
name: what-the-api-server-protects
cluster: {topology: single, workers: 1}
steps:
  - name: a system PriorityClass cannot be deleted
    at: 1s
    run: kubectl delete priorityclass system-cluster-critical
    exit: 1
    output: this is a system priority class and cannot be deleted
  - at: 5s
    run: |
      openssl genrsa -out alice.key 2048
      openssl req -new -key alice.key -subj /CN=alice -out alice.csr
      cat <<EOF | kubectl apply -f -
      apiVersion: certificates.k8s.io/v1
      kind: CertificateSigningRequest
      metadata: {name: alice}
      spec:
        request: $(base64 < alice.csr | tr -d "\n")
        signerName: kubernetes.io/kube-apiserver-client
        usages: [client auth]
      EOF
      kubectl create clusterrole approver --verb '*' --resource certificatesigningrequests,certificatesigningrequests/approval
      kubectl create clusterrolebinding approver --clusterrole approver --user bob
  - name: an approver needs a permission for the signer
    at: 10s
    run: kubectl certificate approve alice --as bob
    exit: 1
    output: user not permitted to approve requests with signerName "kubernetes.io/kube-apiserver-client"
  - at: 15s
    run: |
      kubectl create clusterrolebinding signer --clusterrole system:certificates.k8s.io:kube-apiserver-client-approver --user bob
      sleep 1
      kubectl certificate approve alice --as bob
  - {at: 20s, run: kubectl get csr alice, output: 'Approved,Issued'}
  - at: 25s
    run: |
      kubectl apply -f widgets.yaml
      sleep 6
      sed s/widget/gadget/g widgets.yaml | kubectl apply -f -
      kubectl apply -f widget.yaml
  - name: the last of several conflicts gives the reason
    at: 35s
    run: kubectl get crd gadgets.example.com -o jsonpath='{.status.conditions[*].reason}'
    output: ListKindConflict NotAccepted
  - {at: 40s, run: kubectl delete crd widgets.example.com --wait=false}
  - name: a terminating definition takes no new objects
    at: 45s
    run: sed s/first/second/ widget.yaml | kubectl apply --server-side -f -
    exit: 1
    output: 'is forbidden: create not allowed while custom resource definition is terminating'
files:
  admin:
    widgets.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: widgets.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: widgets, singular: widget, kind: Widget}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
    widget.yaml: |
      apiVersion: example.com/v1
      kind: Widget
      metadata: {name: first, finalizers: [example.com/keep]}
