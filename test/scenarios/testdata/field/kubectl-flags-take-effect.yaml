# Flags and arguments of kubectl that were once accepted and then ignored.
# Source: k8s.io/kubectl pkg/cmd, v0.36
ksim: 1
name: kubectl-flags-take-effect
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      kubectl run q --image nginx --expose --port 80 -l a=b --dry-run=client -o yaml | kubectl apply -f -
      kubectl get pod/q service/q -o jsonpath='{.items[*].metadata.labels.a}'
    output: 'b b'
  - {run: "kubectl cordon -l ''", exit: 1, output: You must provide one or more resources}
  - {run: kubectl delete pod q -A, exit: 1, output: across all namespaces}
  - name: a user who may only delete does not wait
    run: |
      kubectl create role deleter --verb delete --resource pods
      kubectl create rolebinding deleter --role deleter --user bob
      kubectl delete pod q --as bob --timeout 20s
  - run: |
      echo '{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1, selector: {matchLabels: {app: web}},
        template: {metadata: {labels: {app: web}},
          spec: {containers: [{name: nginx, image: nginx, ports: [{containerPort: 9090}, {containerPort: 80}]}]}}}}' > web.yaml
      kubectl apply -f web.yaml
      kubectl rollout status deployment web
      pod=$(kubectl get pods -l app=web -o name)
      kubectl replace --force --cascade=orphan --save-config -f web.yaml
      sleep 20
      kubectl get $pod
  - {run: kubectl scale deployment web --replicas 5 -o wide, exit: 1, output: unable to match a printer}
  - {run: "kubectl get deployment web -o jsonpath='replicas {.spec.replicas}'", output: replicas 1}
  - {run: "kubectl scale deployment web --replicas 2; kubectl apply -f web.yaml --overwrite=false", exit: 1, output: conflict}
  - {run: kubectl apply -f web.yaml --validate=bogus, exit: 1, output: invalid - validate option}
  - {run: "kubectl expose deployment web --save-config -o jsonpath='{.spec.ports[*].port} {.metadata.annotations}'", output: '9090 80 .*last-applied'}
  - {run: "echo '{apiVersion: apps/v1, kind: Deployment, metadata: {name: x}}' | kubectl expose -f - --port 80", exit: 1, output: no selectors}
  - {run: "echo X=1 | kubectl set env deployment/web -e -; kubectl set env deployment/web --list Y=2", output: 'X=1\nY=2\s*$'}
  - {run: "kubectl set image deployment/web 'ngi*=httpd'", exit: 1, output: unable to find container}
  - {run: kubectl label deployment web x=y --list, output: x=y}
  - {run: 'test "$(kubectl run e --image busybox -i --rm -q --restart Never -- echo hi)" = hi'}
  - run: "kubectl run f --image nginx -i --rm --restart Never --overrides '{\"spec\":{\"nodeSelector\":{\"a\":\"b\"}}}'"
    exit: 1
    output: '"f" deleted'
  - {run: kubectl run c --image nginx -i --attach=false, output: pod/c created}
  - {run: "kubectl create clusterrole r --verb impersonate --resource users,groups; kubectl create role r --verb get --resource '*.apps'"}
  - {run: "printf 'A=1\\r\\n' > e; kubectl create configmap e --from-env-file e -o jsonpath='{.data}'", output: '"A":"1"'}
  - run: |
      openssl req -x509 -newkey rsa:2048 -nodes -keyout t.key -out t.crt -subj /CN=t
      kubectl create secret tls t --cert t.crt --key t.key
  - {run: kubectl create secret tls switched --cert t.key --key t.crt, exit: 1, output: may have been switched}
  - run: |
      kubectl config set-cluster z --insecure-skip-tls-verify --kubeconfig new.conf
      kubectl config set-cluster z --insecure-skip-tls-verify=false --kubeconfig new.conf
      test "$(grep -c insecure new.conf)" = 0
  - {run: kubectl config unset users.nobody.token, exit: 1, output: is invalid}
  - name: a negative grace period counts as one second
    run: |
      kubectl run n --image nginx --overrides '{"spec":{"terminationGracePeriodSeconds":-5}}' -o jsonpath='grace {.spec.terminationGracePeriodSeconds}'
    output: grace 1
  - run: "echo '{apiVersion: v1, kind: Secret, metadata: {name: x}}' | kubectl create --raw /api/v1/namespaces/default/configmaps -f -"
    exit: 1
    output: cannot be handled as a ConfigMap
  - {run: "kubectl set env deployment/web --from configmap/e; kubectl set env deployment/web --list --resolve", exit: 1, output: not modelled}
