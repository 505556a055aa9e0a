# kubectl replace takes a missing resourceVersion from the stored object, and creates an object of a kind that allows it.
# Source: cli-runtime pkg/resource/helper.go; AllowCreateOnUpdate in pkg/registry/*/strategy.go.
ksim: 1
name: replace-without-a-version
duration: 10s
cluster: {workers: 1}
steps:
  - {at: 1s, run: kubectl create pdb web --selector app=web --min-available 1}
  - at: 3s
    run: kubectl create pdb web --selector app=web --min-available 2 --dry-run=client -o yaml | kubectl replace -f -
    exit: 0
    output: poddisruptionbudget.policy/web replaced
  - at: 4s
    run: kubectl create role reader --verb get --resource pods --dry-run=client -o yaml | kubectl replace -f -
    exit: 0
    output: role.rbac.authorization.k8s.io/reader replaced
  - at: 5s
    run: kubectl create configmap missing --dry-run=client -o yaml | kubectl replace -f -
    exit: 1
    output: NotFound
expect: [{name: the steps above hold, finally: 'true', steady: true}]
