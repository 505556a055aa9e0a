# Reviews are questions to the API server: nothing is stored, and the answer comes back.
ksim: 1
name: access-reviews
duration: 40s
cluster: {topology: single, workers: 1}
files:
  admin:
    access.yaml: |
      apiVersion: authorization.k8s.io/v1
      kind: SubjectAccessReview
      spec: {user: ann, resourceAttributes: {verb: get, resource: pods, namespace: default}}
    local.yaml: |
      apiVersion: authorization.k8s.io/v1
      kind: LocalSubjectAccessReview
      metadata: {namespace: kube-system}
      spec: {user: ann, resourceAttributes: {verb: get, resource: pods, namespace: default}}
    nothing.yaml: "{apiVersion: authorization.k8s.io/v1, kind: SelfSubjectAccessReview, spec: {}}"
steps:
  - {name: ann may not, at: 5s, run: kubectl create -f access.yaml -o yaml, output: '(?s)spec:\n  resourceAttributes:.*status:\n  allowed: false'}
  - {name: she may with a role, after: 1s, run: 'kubectl create rolebinding ann --clusterrole=view --user=ann; kubectl create -f access.yaml -o jsonpath={.status}', output: '"allowed":true,"reason":"RBAC: allowed by RoleBinding \\"ann/default\\" of ClusterRole \\"view\\" to User \\"ann\\""'}
  - {name: it has no name, after: 1s, run: kubectl create -f access.yaml, output: '^subjectaccessreview.authorization.k8s.io/<unknown> created$'}
  - {name: the namespace of a local review, after: 1s, run: kubectl create -f local.yaml, exit: 1, output: 'spec.resourceAttributes.namespace: Invalid value: "default": must match metadata.namespace'}
  - {name: a question about nothing, after: 1s, run: kubectl create -f nothing.yaml, exit: 1, output: exactly one of nonResourceAttributes or resourceAttributes must be specified}
  - {name: reviews cannot be listed, after: 1s, run: kubectl get subjectaccessreviews, exit: 1, output: MethodNotAllowed}
  - name: whose token it is
    after: 1s
    run: |
      printf 'apiVersion: authentication.k8s.io/v1\nkind: TokenReview\nspec: {token: %s}\n' $(kubectl create token default) > token.yaml
      kubectl create -f token.yaml -o 'jsonpath={.status.authenticated} {.status.user.username}'
    output: '^true system:serviceaccount:default:default$'
  - {name: nobody's, after: 1s, run: 'sed "s/token: .*/token: abc}/" token.yaml | kubectl create -f - -o jsonpath={.status}', output: '^\{"user":\{\}\}$'}
  - {name: who am I, after: 1s, run: kubectl auth whoami -o yaml; kubectl auth whoami, output: "(?s)kind: SelfSubjectReview.*username: kubernetes-admin.*Groups +.kubeadm:cluster-admins system:authenticated"}
  - {name: somebody else, after: 1s, run: kubectl auth whoami --as=ann --as-group=a, output: 'Groups +\[a system:authenticated\]'}
