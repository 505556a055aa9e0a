# kubectl reads and patches a kind in the version that is named, and knows the resources of APIServices. Before v1.27,
# the labels of a Job have no prefix.
ksim: 1
name: versions-by-name
cluster: {topology: single, workers: 1, kubernetes: v1.26}
steps:
  - at: 1s
    run: |
      kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
      kubectl api-resources --api-group metrics.k8s.io 2>&1 || true
    output: "unable to retrieve the complete list of server APIs: metrics.k8s.io/v1beta1: the server is currently unable"
  - run: |
      kubectl create deployment web --image nginx
      kubectl autoscale deployment web --max 3
      kubectl patch hpa.v1.autoscaling web -p '{"spec": {"targetCPUUtilizationPercentage": 61}}' -o yaml
    output: "(?s)apiVersion: autoscaling/v1.*targetCPUUtilizationPercentage: 61"
  - {run: kubectl get hpa web -o yaml, output: "(?s)apiVersion: autoscaling/v2.*averageUtilization: 61"}
  - run: kubectl get events.events.k8s.io --field-selector regarding.name=web -o jsonpath={.items[0].note}
    output: Scaled up
  - run: kubectl create job once --image busybox -o jsonpath={.spec.selector}{.spec.template.metadata.labels}
    output: '^\{"matchLabels":\{"controller-uid":"[^"]+"\}\}\{"controller-uid":"[^"]+","job-name":"once"\}'
  - {at: 70s, run: kubectl api-resources --api-group metrics.k8s.io, output: '^pods +metrics.k8s.io/v1beta1 +true +PodMetrics'}
  - {run: kubectl get podmetrics -l app=web, output: '^NAME +CPU +MEMORY +WINDOW\nweb-\S+ +\w+ +\d+\w+ +[\d.]+s'}
  - {run: kubectl get nodes.metrics.k8s.io worker-1 -o yaml, output: "kind: NodeMetrics"}
