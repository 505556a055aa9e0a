ksim: 1
name: preemption
duration: 3m30s
cluster: {topology: single, workers: [{name: w1, cpu: 2, memory: 4Gi}, {name: w2, cpu: 2, memory: 4Gi}, {name: w3, cpu: 2, memory: 4Gi}]}
manifests:
  - |
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: high}
    value: 1000
    ---
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: middle}
    value: 100
    preemptionPolicy: Never
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: guard}
    spec:
      minAvailable: 1
      selector: {matchLabels: {app: guarded}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: guarded, labels: {app: guarded}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: plain}
    spec:
      nodeSelector: {kubernetes.io/hostname: w2}
      terminationGracePeriodSeconds: 20
      containers: [{name: c, image: busybox, command: [sleep, "3600"], resources: {requests: {cpu: 1500m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: important}
    spec:
      priorityClassName: high
      nodeSelector: {kubernetes.io/hostname: w3}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
files:
  admin:
    high.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: high}
      spec:
        priorityClassName: high
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    low.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: low}
      spec:
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    middle.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: middle}
      spec:
        priorityClassName: middle
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1}}}]
steps:
  - {name: high, at: 10s, run: kubectl apply -f high.yaml}
  - {name: low, at: 15s, run: kubectl apply -f low.yaml}
  - {name: middle, at: 16s, run: kubectl apply -f middle.yaml}
  - {name: who is nominated, at: 20s, run: "kubectl get pods -o wide | grep high", output: 'Pending .* w2 '}
  - {name: guarded goes, at: 1m, run: kubectl delete pod guarded --wait=false}
expect:
  - {name: the pod without a budget is the victim, eventually: 'pods.exists(p, p.metadata.name == "plain" && has(p.metadata.deletionTimestamp))', between: [10s, 11s]}
  - {name: with its reason, at: 15s, that: 'pods.filter(p, p.metadata.name == "plain").all(p, p.status.conditions.exists(c, c.type == "DisruptionTarget" && c.reason == "PreemptionByScheduler"))'}
  - {name: it gets its grace period, eventually: '!pods.exists(p, p.metadata.name == "plain")', between: [30s, 32s]}
  - {name: the room is kept for who made it, eventually: 'pods.exists(p, p.metadata.name == "high" && has(p.spec.nodeName) && p.spec.nodeName == "w2")', between: [30s, 32s]}
  - {name: nobody else is preempted, never: 'pods.exists(p, p.metadata.name in ["guarded", "important"] && has(p.metadata.deletionTimestamp))', between: [0s, 59s]}
  - {name: low and middle wait, always: 'pods.filter(p, p.metadata.name in ["low", "middle"]).all(p, !has(p.spec.nodeName))', between: [17s, 60s]}
  - {name: the more important of those who wait gets the room, eventually: 'pods.exists(p, p.metadata.name == "middle" && has(p.spec.nodeName) && p.spec.nodeName == "w1")', between: [60s, 63s]}
  - {name: the other stays, finally: 'pods.exists(p, p.metadata.name == "low" && !has(p.spec.nodeName))'}
