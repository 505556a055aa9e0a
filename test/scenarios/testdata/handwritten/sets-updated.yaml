ksim: 1
name: rollouts
duration: 30m
cluster: {topology: single, workers: 4}
files:
  admin:
    sts2.yaml: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 4
        updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 2}}
        selector: {matchLabels: {app: db}}
        template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: "postgres:2"}]}}
    sts3.yaml: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 4
        updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
        selector: {matchLabels: {app: db}}
        template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: "postgres:2"}]}}
    ds2.yaml: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: agent}
      spec:
        updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
        selector: {matchLabels: {app: agent}}
        template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, image: "fluentd:2"}]}}
    ds3.yaml: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: agent}
      spec:
        updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 1, maxSurge: 0}}
        selector: {matchLabels: {app: agent}}
        template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, image: "fluentd:3"}]}}
    bad.yaml: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 4
        updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
        selector: {matchLabels: {app: db}}
        template: {metadata: {labels: {app: db}, annotations: {container.ksim.dev/c: "pulls=fail"}}, spec: {containers: [{name: c, image: "postgres:bad"}]}}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 4
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: "postgres:1"}]}}
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: fluentd}]}
steps:
  - {name: partition, at: 1m, run: "kubectl apply -f sts2.yaml"}
  - {name: delete low, at: 3m, run: "kubectl delete pod db-0"}
  - {name: rest, at: 5m, run: "kubectl apply -f sts3.yaml"}
  - {name: bad, at: 7m, run: "kubectl apply -f bad.yaml"}
  - {name: revert, at: 9m, run: "kubectl apply -f sts3.yaml"}
  - {name: help, at: 11m, run: "kubectl get pods; kubectl delete pod db-3"}
  - {name: surge, at: 13m, run: "kubectl apply -f ds2.yaml"}
  - {name: crash, at: 15m, run: "fault crash worker-1"}
  - {name: ds3, at: 17m, run: "kubectl apply -f ds3.yaml"}
  - {name: start, at: 22m, run: "fault start worker-1"}
  - {name: orphan, at: 25m, run: "kubectl delete sts db --cascade=orphan; kubectl get pods; kubectl apply -f sts3.yaml"}
expect:
  - {name: two updated, at: 2m30s, that: 'podsOf("db").filter(p, p.spec.containers[0].image == "postgres:2").size() == 2'}
  - {name: below the partition the old template, at: 4m, that: 'podsOf("db").exists(p, p.metadata.name == "db-0" && p.spec.containers[0].image == "postgres:1") && podsOf("db").ready().size() == 4'}
  - {name: all updated, at: 6m, that: 'podsOf("db").filter(p, p.spec.containers[0].image == "postgres:2").size() == 4'}
  - {name: stuck at the first, always: 'podsOf("db").filter(p, p.spec.containers[0].image == "postgres:bad").size() == 1 && podsOf("db").ready().size() == 3', between: [7m10s, 11m]}
  - {name: helped, at: 12m, that: 'podsOf("db").ready().size() == 4'}
  - {name: surging never loses one, always: 'podsOf("agent").ready().size() >= 4', between: [13m, 14m59s]}
  - {name: surged, at: 14m50s, that: 'podsOf("agent").size() == 4 && podsOf("agent").all(p, p.spec.containers[0].image == "fluentd:2")'}
  - {name: adopted, finally: 'podsOf("db").ready().size() == 4 && podsOf("db").all(p, p.metadata.creationTimestamp < timestamp("2026-01-01T00:24:30Z"))'}
