ksim: 1
name: stored-kinds
title: What nothing acts on is stored and listed, in the versions of the release
duration: 1m30s
cluster: {kubernetes: v1.20, topology: single, workers: 1}
manifests:
  - |
    apiVersion: policy/v1beta1
    kind: PodDisruptionBudget
    metadata: {name: none}
    spec: {minAvailable: 1, selector: {}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, labels: {app: web}}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: nginx}]}
    ---
    apiVersion: batch/v1beta1
    kind: CronJob
    metadata: {name: tick}
    spec:
      schedule: "* * * * *"
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}
    ---
    apiVersion: extensions/v1beta1
    kind: Ingress
    metadata: {name: web}
    spec: {backend: {serviceName: web, servicePort: http}}
    ---
    apiVersion: policy/v1beta1
    kind: PodSecurityPolicy
    metadata: {name: open}
    spec: {privileged: true}
    ---
    apiVersion: autoscaling/v1
    kind: HorizontalPodAutoscaler
    metadata: {name: web}
    spec: {maxReplicas: 5, targetCPUUtilizationPercentage: 60, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
    ---
    apiVersion: v1
    kind: Namespace
    metadata: {name: team}
    ---
    apiVersion: rbac.authorization.k8s.io/v1beta1
    kind: Role
    metadata: {name: reader, namespace: team}
    rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
    ---
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: quota, namespace: team}
    spec: {hard: {pods: "0"}}
steps:
  - {at: 10s, run: kubectl get cj tick -o yaml, output: 'apiVersion: batch/v1beta1'}
  - {at: 11s, run: kubectl get psp, output: '^open +\d+s$'}
  - {at: 12s, run: kubectl get ing, output: 'web +<none> +\* +80'}
  - {at: 13s, run: kubectl get endpointslices.discovery.k8s.io}
  - {at: 14s, run: kubectl get ip, exit: 1, output: "the server doesn't have a resource type \"ip\""}
  - {at: 15s, run: kubectl delete ns team}
  - {at: 30s, run: kubectl delete cj tick}
expect:
  - {name: stored, at: 5s, that: 'cronjobs.size() == 1 && ingresses[0].spec.defaultBackend.service.port.name == "http"'}
  - {name: a selector of v1beta1 that is empty selects nothing, at: 20s, that: 'pdbs[0].status.expectedPods == 0'}
  - {name: nothing scales without metrics, finally: 'horizontalpodautoscalers[0].spec.metrics[0].resource.target.averageUtilization == 60 && deployments[0].spec.replicas == 1'}
  - {name: the namespace takes all with it, eventually: '!roles.exists(r, r.metadata.namespace == "team") && resourcequotas.size() == 0 && !namespaces.exists(n, n.metadata.name == "team")', between: [15s, 30s]}
  - {name: gone, finally: cronjobs.size() == 0}
