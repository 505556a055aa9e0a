# An autoscaler needs a metrics server. With one, it adds replicas while a loop sends requests, and removes them after
# the stabilization window. kubectl top reads the same metrics.
ksim: 1
name: autoscaler-follows-load
cluster: {topology: single, workers: 2}
steps:
  - at: 1s
    run: |
      kubectl apply -f https://k8s.io/examples/application/php-apache.yaml
      kubectl autoscale deployment php-apache --cpu=50% --min=1 --max=10
      kubectl patch hpa php-apache -p '{"spec":{"behavior":{"scaleDown":{"stabilizationWindowSeconds":60}}}}'
  - {at: 20s, run: kubectl get hpa, output: 'cpu: <unknown>/50% +1 +10 +1 '}
  - at: 21s
    run: kubectl describe hpa
    output: 'ScalingActive +False +FailedGetResourceMetric .*could not find the requested resource \(get pods.metrics.k8s.io\)'
  - {at: 22s, run: kubectl top pods, exit: 1, output: '^error: Metrics API not available'}
  - at: 23s
    run: kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
  - {at: 26s, run: kubectl get apiservices, output: 'kube-system/metrics-server +False \(MissingEndpoints\)'}
  - {at: 65s, run: kubectl get hpa, output: 'cpu: 0%/50%'}
  - at: 66s
    run: kubectl run load --image busybox -- sh -c 'while sleep 0.01; do wget -qO- http://php-apache; done'
  - {at: 3m, run: kubectl get deployment php-apache, output: 'php-apache +[6-9]/[6-9] '}
  - {at: 3m1s, run: kubectl top pods -l run=php-apache --sum, output: '^ +[5-9]\d\dm '}
  - at: 3m2s
    run: kubectl describe hpa
    output: 'New size: \d; reason: cpu resource utilization \(percentage of request\) above target'
  - {at: 3m3s, run: kubectl delete pod load --now}
  - {at: 3m55s, run: kubectl describe hpa, output: '(?s)0% \(1m\) / 50%.*ScaleDownStabilized'}
  - {at: 5m, run: kubectl describe hpa, output: '(?s)TooFewReplicas.*New size: 1; reason: All metrics below target'}
  - {at: 5m2s, run: kubectl top pods --as nobody, exit: 1, output: 'cannot list resource "pods" in API group "metrics.k8s.io"'}
duration: 5m5s
