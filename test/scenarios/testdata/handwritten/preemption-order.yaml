# Four pods of high priority come one after the other; each takes the node where the least is lost.
ksim: 1
name: preemption-order
duration: 3m30s
cluster:
  install: systemd
  topology: single
  workers: [{name: w1, cpu: 2, memory: 4Gi}, {name: w2, cpu: 2, memory: 4Gi}, {name: w3, cpu: 2, memory: 4Gi}, {name: w4, cpu: 2, memory: 4Gi}]
manifests:
  - |
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: p1000}
    value: 1000
    ---
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: p100}
    value: 100
    ---
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: p50}
    value: 50
    ---
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: never1000}
    value: 1000
    preemptionPolicy: Never
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: guard}
    spec: {maxUnavailable: 0, selector: {matchLabels: {app: guarded}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: w1-guarded, labels: {app: guarded}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 1800m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: w2-p100}
    spec:
      priorityClassName: p100
      nodeSelector: {kubernetes.io/hostname: w2}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 1800m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: w3-p50a}
    spec:
      priorityClassName: p50
      nodeSelector: {kubernetes.io/hostname: w3}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 900m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: w3-p50b}
    spec:
      priorityClassName: p50
      nodeSelector: {kubernetes.io/hostname: w3}
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 900m}}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: w4-p50}
    spec:
      priorityClassName: p50
      terminationGracePeriodSeconds: 15
      nodeSelector: {kubernetes.io/hostname: w4}
      containers: [{name: c, image: busybox, command: [sleep, "10000"], resources: {requests: {cpu: 1800m}}}]
files:
  admin:
    never.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: never}
      spec:
        priorityClassName: never1000
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    one.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: one}
      spec:
        priorityClassName: p1000
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    two.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: two}
      spec:
        priorityClassName: p1000
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    three.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: three}
      spec:
        priorityClassName: p1000
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
    four.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: four}
      spec:
        priorityClassName: p1000
        containers: [{name: c, image: nginx, resources: {requests: {cpu: 1500m}}}]
steps:
  - {name: never, at: 5s, run: kubectl apply -f never.yaml}
  - {name: one, at: 10s, run: kubectl apply -f one.yaml}
  - {name: nominated, at: 15s, run: kubectl get pod one -o wide, output: 'Pending .* w4 '}
  - {name: two, at: 1m, run: kubectl apply -f two.yaml}
  - {name: three, at: 2m, run: kubectl apply -f three.yaml}
  - {name: four, at: 3m, run: kubectl apply -f four.yaml}
expect:
  - {name: one victim rather than two of its priority, eventually: 'pods.exists(p, p.metadata.name == "one" && has(p.spec.nodeName) && p.spec.nodeName == "w4")', between: [25s, 30s]}
  - {name: two of low priority rather than one of higher, eventually: 'pods.exists(p, p.metadata.name == "two" && has(p.spec.nodeName) && p.spec.nodeName == "w3")', between: [1m, 1m10s]}
  - {name: one of higher priority rather than a budget, eventually: 'pods.exists(p, p.metadata.name == "three" && has(p.spec.nodeName) && p.spec.nodeName == "w2")', between: [2m, 2m10s]}
  - {name: a budget is broken when nothing else helps, eventually: 'pods.exists(p, p.metadata.name == "four" && has(p.spec.nodeName) && p.spec.nodeName == "w1")', between: [3m, 3m10s]}
  - {name: who never preempts waits, finally: 'pods.exists(p, p.metadata.name == "never" && !has(p.spec.nodeName))'}
