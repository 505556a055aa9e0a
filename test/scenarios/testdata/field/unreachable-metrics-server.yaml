# A metrics server that is ready but cannot be reached makes its APIService unavailable.
ksim: 1
name: unreachable-metrics-server
cluster: {topology: single, workers: 2}
steps:
  - run: kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
  - {after: 2m, run: kubectl get apiservice v1beta1.metrics.k8s.io, output: ' True '}
  - run: |
      kubectl apply -f - <<EOF
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: {name: deny, namespace: kube-system}
      spec: {podSelector: {matchLabels: {k8s-app: metrics-server}}, policyTypes: [Ingress]}
      EOF
  - {after: 40s, run: kubectl get apiservice v1beta1.metrics.k8s.io, output: 'False \(FailedDiscoveryCheck\)'}
  - {run: kubectl top nodes --request-timeout 1s, exit: 1, output: Metrics API not available|unable to handle the request}
  - run: kubectl delete networkpolicy deny -n kube-system
  - {after: 40s, run: kubectl get apiservice v1beta1.metrics.k8s.io, output: ' True '}
  - run: kubectl top nodes
  - name: the server's node is lost, but its endpoint is still ready
    run: |
      node=$(kubectl get pod -n kube-system -l k8s-app=metrics-server -o jsonpath='{.items[0].spec.nodeName}')
      kubectl cordon $node
      fault crash $node
      until kubectl get apiservice v1beta1.metrics.k8s.io | grep FailedDiscoveryCheck; do sleep 1; done
  - name: a new endpoint is checked at once
    run: |
      kubectl patch deployment metrics-server -n kube-system --type json \
        -p '[{"op": "remove", "path": "/spec/template/spec/containers/0/readinessProbe"}]'
      kubectl delete pod -n kube-system -l k8s-app=metrics-server --force
      sleep 10
      kubectl get apiservice v1beta1.metrics.k8s.io
    output: ' True '
