# Containers use what their annotation, a busy loop or stress asks for, up to their limits. Autoscalers obey their
# policies, need requests for a percentage, and leave a workload alone within the tolerance.
ksim: 1
name: what-containers-use
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: hot}
    spec:
      selector: {matchLabels: {app: hot}}
      template:
        metadata: {labels: {app: hot}, annotations: {container.ksim.dev/main: "cpu=300m memory=64Mi"}}
        spec:
          containers:
            - {name: main, image: nginx, resources: {requests: {cpu: 100m}}}
            - {name: side, image: redis}
    ---
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: {name: hot}
    spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: hot}
      maxReplicas: 9
      metrics: [{type: ContainerResource, containerResource: {name: cpu, container: main, target: {type: Utilization, averageUtilization: 50}}}]
      behavior: {scaleUp: {policies: [{type: Pods, value: 1, periodSeconds: 50}]}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: warm}
    spec:
      replicas: 2
      selector: {matchLabels: {app: warm}}
      template:
        metadata: {labels: {app: warm}, annotations: {container.ksim.dev/main: "memory=105Mi"}}
        spec: {containers: [{name: main, image: httpd}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: loop}
    spec: {containers: [{name: c, image: busybox, args: [sh, -c, "while :; do :; done"], resources: {limits: {cpu: 400m}}}]}
files:
  admin:
    greedy.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: greedy}
      spec:
        restartPolicy: Never
        containers:
          - {name: c, image: polinux/stress, command: [stress, --vm, "1", --vm-bytes, 250M], resources: {limits: {memory: 100Mi}}}
steps:
  - at: 1s
    run: |
      kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml
      kubectl apply -f greedy.yaml
      kubectl autoscale deployment warm --memory=100Mi --max=5
      kubectl create deployment bare --image nginx
      kubectl autoscale deployment bare --cpu=50% --min=2 --max=5
  - {at: 10s, run: kubectl get pod greedy, output: OOMKilled}
  - {at: 11s, run: "kubectl exec deploy/bare -- sh -c 'yes > /dev/null' &"}
  - {at: 69s, run: kubectl top pods -l app=bare, output: ' 1000m '}
  - {at: 70s, run: kubectl top pod loop, output: '^loop +(399|400)m '}
  - {at: 71s, run: kubectl top pods --containers -l app=hot, output: ' main +300m +64Mi'}
  - {at: 72s, run: kubectl describe hpa hot, output: '(?s)300% \(300m\) / 50%.*2 current / 2 desired.*ScaleUpLimit'}
  - {at: 73s, run: kubectl get hpa warm, output: 'memory: 110100480/100Mi +1 +5 +2 '}
  - {at: 74s, run: kubectl describe hpa bare, output: '(?s)missing request for cpu in container nginx.*below Spec.MinReplicas'}
  - {at: 115s, run: kubectl get deployment hot, output: 'hot +3/3'}
  - {at: 116s, run: kubectl top nodes, output: '^worker-1 +\d+m +\d+% +\d+Mi'}
duration: 2m
