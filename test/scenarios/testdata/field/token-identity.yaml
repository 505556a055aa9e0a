# A token says who somebody is, not the name that a kubeconfig has for that user. A token from elsewhere is refused.
ksim: 1
name: token-identity
cluster: {workers: 1}
steps:
  - at: 5s
    run: |
      kubectl create ns dev
      kubectl -n dev create sa builder
      kubectl -n dev create role r --verb=get,list --resource=pods
      kubectl -n dev create rolebinding rb --role=r --serviceaccount=dev:builder
      kubectl config set-credentials jane --token=$(kubectl -n dev create token builder)
      kubectl config set-context jane --user=jane --cluster=kubernetes --namespace=dev
  - {after: 1s, run: kubectl --context jane get pods, exit: 0, output: No resources found in dev namespace}
  - {after: 1s, run: kubectl --context jane auth whoami, output: 'system:serviceaccount:dev:builder'}
  - {after: 1s, run: kubectl --context jane delete pod x, exit: 1, output: 'User "system:serviceaccount:dev:builder" cannot delete'}
  - {after: 1s, run: kubectl --context jane --as kubernetes-admin get nodes, exit: 1, output: 'cannot impersonate resource "users"'}
  - {after: 1s, run: 'kubectl --context jane --token $(kubectl -n dev create token builder) get pods', output: No resources found}
  - {name: a certificate counts before a token, after: 1s, run: 'kubectl --token $(kubectl -n dev create token builder) auth whoami', output: kubernetes-admin}
  - {after: 1s, run: kubectl --context jane --token a.b.c get pods, exit: 1, output: Unauthorized}
