# An autoscaler relates usage to the pod-level request, and a webhook's objectSelector sees a Scale without labels.
# Source: calculatePodLevelRequests in pkg/controller/podautoscaler, ScaleREST in pkg/registry/apps/deployment/storage
ksim: 1
name: pod-level-autoscaling
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
      template: {metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: cpu=100m}},
        spec: {resources: {requests: {cpu: 500m}}, containers: [{name: c, image: nginx, resources: {requests: {cpu: 50m}}}]}}}}
steps:
  - at: 1s
    run: |
      kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
      kubectl autoscale deployment web --max 6 --cpu 50%
  - {at: 3m, run: kubectl get hpa, output: 'cpu: 20%/50%'}
  - run: |
      echo '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: h}, webhooks: [{
        name: h.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {name: gone, namespace: default}},
        objectSelector: {matchExpressions: [{key: app, operator: DoesNotExist}]},
        rules: [{operations: [UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments/scale]}]}]}' | kubectl create -f -
      sleep 1
      kubectl scale deployment web --replicas 2
    exit: 1
    output: failed calling webhook
