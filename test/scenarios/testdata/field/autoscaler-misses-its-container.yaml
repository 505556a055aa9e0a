# Since v1.35, an autoscaler does not scale by the utilization of a container that one of the pods lacks.
ksim: 1
name: autoscaler-misses-its-container
duration: 3m10s
cluster: {controlPlanes: 1, workers: 1}
steps:
  - at: 0s
    run: |
      kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
      kubectl create deployment web --image nginx
      kubectl set resources deployment web --requests cpu=100m
      kubectl run other --image redis --labels app=web
      kubectl apply -f - <<END
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: web}
      spec:
        maxReplicas: 10
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
        metrics:
          - type: ContainerResource
            containerResource: {name: cpu, container: nginx, target: {type: Utilization, averageUtilization: 50}}
      END
  - {at: 3m, run: kubectl describe hpa web, output: container nginx not found in Pod other}
