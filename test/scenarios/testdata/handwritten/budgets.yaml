ksim: 1
name: budgets
duration: 9m
cluster: {topology: single, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}
          containers: [{name: c, image: nginx}]
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: fluentd}]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: lonely}
    spec: {nodeName: worker-2, containers: [{name: c, image: x}]}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web-min}
    spec: {minAvailable: 3, selector: {matchLabels: {app: web}}}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: agent-max}
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: agent}}}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: all-half}
    spec: {minAvailable: 50%, selector: {}}
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: nobody}
    spec: {minAvailable: 1, selector: {matchLabels: {app: nobody}}}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
expect:
  - {name: one spare, at: 30s, that: 'pdbs.exists(b, b.metadata.name == "web-min" && b.status.disruptionsAllowed == 1 && b.status.currentHealthy == 4 && b.status.expectedPods == 4)'}
  - {name: a lost node uses it up, eventually: 'pdbs.exists(b, b.metadata.name == "web-min" && b.status.disruptionsAllowed == 0 && b.status.currentHealthy == 3)', between: [1m40s, 2m05s]}
  - {name: eviction replaces it, finally: 'pdbs.exists(b, b.metadata.name == "web-min" && b.status.currentHealthy == 4 && b.status.disruptionsAllowed == 1 && b.status.expectedPods == 5)'}
  - {name: daemon pods have no scale, at: 30s, that: 'pdbs.exists(b, b.metadata.name == "agent-max" && b.status.disruptionsAllowed == 0 && b.status.conditions[0].reason == "SyncFailed")'}
