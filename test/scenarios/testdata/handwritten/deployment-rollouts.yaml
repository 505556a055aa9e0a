ksim: 1
name: rollout
duration: 20m
cluster: {topology: single, workers: 4}
files:
  admin:
    v2.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 10
        progressDeadlineSeconds: 60
        paused: false
        strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "ready=5s"}}
          spec: {containers: [{name: c, image: "nginx:2"}]}
    bad.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 10
        progressDeadlineSeconds: 60
        paused: false
        strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "pulls=fail"}}
          spec: {containers: [{name: c, image: "nginx:3"}]}
    bad12.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 15
        progressDeadlineSeconds: 60
        paused: false
        strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "pulls=fail"}}
          spec: {containers: [{name: c, image: "nginx:3"}]}
    paused.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 15
        progressDeadlineSeconds: 60
        paused: true
        strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "ready=1s"}}
          spec: {containers: [{name: c, image: "nginx:4"}]}
    resumed.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 15
        progressDeadlineSeconds: 60
        paused: false
        strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "ready=1s"}}
          spec: {containers: [{name: c, image: "nginx:4"}]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 10
      progressDeadlineSeconds: 60
      paused: false
      strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 2}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: "ready=5s"}}
        spec: {containers: [{name: c, image: "nginx:1"}]}
steps:
  - {name: v2, at: 1m, run: "kubectl apply -f v2.yaml"}
  - {name: bad, at: 3m, run: "kubectl apply -f bad.yaml"}
  - {name: scaled, at: 5m, run: "kubectl apply -f bad12.yaml"}
  - {name: undone, at: 7m, run: "kubectl apply -f v2.yaml"}
  - {name: paused, at: 9m, run: "kubectl apply -f paused.yaml"}
  - {name: resumed, at: 11m, run: "kubectl apply -f resumed.yaml"}
expect:
  - {name: never more than 13, never: 'podsOf("web").filter(p, !has(p.metadata.deletionTimestamp)).size() > 13', between: [0s, 5m]}
  - {name: never fewer than 8 ready, always: 'podsOf("web").ready().size() >= 8', between: [10s, 5m]}
  - {name: deadline, eventually: 'deployments[0].status.conditions.exists(c, c.type == "Progressing" && c.reason == "ProgressDeadlineExceeded")', between: [4m, 4m4s]}
  - {name: the extra replicas go to both in proportion, at: 6m, that: 'replicasets.exists(r, r.spec.replicas == 11) && replicasets.exists(r, r.spec.replicas == 7)'}
  - {name: undone by the old set, at: 8m, that: 'podsOf("web").ready().size() == 10 && replicasets.size() == 3 && deployments[0].metadata.annotations["deployment.kubernetes.io/revision"] == "4"'}
  - {name: paused it is scaled and not rolled out, at: 10m, that: 'podsOf("web").ready().size() == 15 && replicasets.size() == 3 && deployments[0].status.conditions.exists(c, c.reason == "DeploymentPaused")'}
  - {name: resumed it is rolled out, at: 12m, that: 'podsOf("web").ready().size() == 15 && replicasets.size() == 4 && podsOf("web").all(p, p.spec.containers[0].image == "nginx:4")'}
