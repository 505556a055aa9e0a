# A kubelet watches the ConfigMaps of its pods, so a round trip of more than a second does not give a new pod old values.
ksim: 1
name: configmaps-over-a-slow-link
cluster: {topology: single, workers: 1}
duration: 4m
steps:
  - run: |
      kubectl create deployment web --image=nginx:1.28
      for name in a b c d; do
        kubectl create configmap $name --from-literal=V=old
        kubectl set env deployment/web --from=configmap/$name --prefix=$(echo $name | tr a-z A-Z)_
      done
      kubectl rollout status deployment/web
  - at: 1m
    run: |
      fault slow-link worker-1 cp-1 600ms
      kubectl patch configmap a -p '{"data": {"V": "new"}}'
  - at: 2m
    run: kubectl rollout restart deployment/web && kubectl rollout status deployment/web --timeout=30s
  - at: 3m
    run: kubectl exec deployment/web -- printenv A_V
    output: new
expect:
  - {name: one pod is ready, finally: 'podsOf("web").ready().size() == 1'}
