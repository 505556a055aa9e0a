ksim: 1
name: evictions
title: What the eviction API answers, case by case
duration: 6m
cluster: {topology: single, workers: 2}
files:
  admin:
    late.yaml: |
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: late}
      spec: {minAvailable: 1, selector: {matchLabels: {app: two}}}
manifests:
  - |
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: old}
    spec:
      replicas: 4
      selector: {app: old}
      template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, image: x}]}}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: old}
    spec: {maxUnavailable: 30%, selector: {matchLabels: {app: old}}}
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      replicas: 3
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: x}]}}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: db}
    spec: {minAvailable: 90%, selector: {matchLabels: {app: db}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: sick}
    spec:
      replicas: 3
      selector: {matchLabels: {app: sick}}
      template:
        metadata: {labels: {app: sick}, annotations: {container.ksim.dev/c: "ready=1h"}}
        spec: {containers: [{name: c, image: x, readinessProbe: {httpGet: {port: 80}}}]}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: sick}
    spec: {minAvailable: 1, selector: {matchLabels: {app: sick}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: two}
    spec:
      replicas: 2
      selector: {matchLabels: {app: two}}
      template: {metadata: {labels: {app: two}}, spec: {containers: [{name: c, image: x}]}}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: two}
    spec: {minAvailable: 1, selector: {matchLabels: {app: two}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: pends}
    spec:
      replicas: 2
      selector: {matchLabels: {app: pends}}
      template: {metadata: {labels: {app: pends}, annotations: {container.ksim.dev/c: "pulls=fail"}}, spec: {containers: [{name: c, image: x}]}}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: pends}
    spec: {minAvailable: 2, selector: {matchLabels: {app: pends}}}
steps:
  - name: the scale of what owns the pods counts, and a third of four is rounded up
    at: 30s
    run: |
      kubectl get pdb old db -o jsonpath='{.items[*].status.disruptionsAllowed} {.items[*].status.desiredHealthy}'
    output: ^2 0 2 3$
  - name: within the budget
    at: 40s
    run: kubectl drain worker-1 --pod-selector=app=old --timeout=40s
    output: node/worker-1 drained
  - name: beyond the budget
    at: 1m30s
    run: kubectl drain worker-1 --pod-selector=app=db --timeout=3s
    output: violate the pod's disruption budget
    exit: any
  - name: unready pods of a budget that is short stay
    at: 2m
    run: kubectl drain worker-1 --pod-selector=app=sick --timeout=7s
    output: violate the pod's disruption budget
    exit: any
  - name: unless they may always go
    at: 2m20s
    run: |
      kubectl patch pdb sick -p '{"spec":{"unhealthyPodEvictionPolicy":"AlwaysAllow"}}'
      kubectl drain worker-1 --pod-selector=app=sick --timeout=40s
    output: node/worker-1 drained
  - name: pending pods cost no availability
    at: 3m20s
    run: kubectl drain worker-1 --pod-selector=app=pends --timeout=40s
    output: node/worker-1 drained
  - name: two budgets for one pod
    at: 4m20s
    run: |
      kubectl apply -f late.yaml
      kubectl drain worker-2 --pod-selector=app=two --timeout=7s
    output: This pod has more than one PodDisruptionBudget
    exit: any
expect: [{name: only what may go is gone, finally: 'podsOf("db").ready().size() == 3 && podsOf("two").ready().size() == 2'}]
