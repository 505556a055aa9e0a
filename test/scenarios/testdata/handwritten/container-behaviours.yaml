ksim: 1
name: behaviours
duration: 12m
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: sleeper}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 10
      containers: [{name: c, image: busybox, command: [sleep, "60"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: failer}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: busybox, command: [sh, -c, "echo hello; sleep 5 && exit 3"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: looper}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c], args: ["sleep 1; exit 1"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: onfail}
    spec:
      restartPolicy: OnFailure
      containers: [{name: c, image: busybox, command: ["true"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: stubborn}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "sleep 10000"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: polite}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "trap 'exit 0' TERM; sleep 10000 & wait"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: slow
      annotations: {container.ksim.dev/c: "pulls=3s starts=200ms ready=5s"}
    spec:
      containers: [{name: c, image: x, readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 1}, ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: runs
      annotations: {container.ksim.dev/c: "runs=30s exits=1"}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: x}]
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: never-stops
      annotations: {container.ksim.dev/c: "stops=never"}
    spec:
      terminationGracePeriodSeconds: 20
      containers: [{name: c, image: x}]
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: stops8
      annotations: {container.ksim.dev/c: "stops=8s"}
    spec:
      containers: [{name: c, image: x}]
    ---
    apiVersion: v1
    kind: Pod
    metadata:
      name: sick
      annotations: {container.ksim.dev/c: "healthy=2m"}
    spec:
      containers: [{name: c, image: x, livenessProbe: {httpGet: {path: /, port: 80}}, ports: [{containerPort: 80}]}]
steps:
  - {name: d1, at: 1m30s, run: "kubectl delete pod stubborn --wait=false"}
  - {name: d2, at: 1m30s, run: "kubectl delete pod polite --wait=false"}
  - {name: d3, at: 1m30s, run: "kubectl delete pod never-stops --wait=false"}
  - {name: d4, at: 1m30s, run: "kubectl delete pod stops8 --wait=false"}
expect:
  - {name: sleeper runs, at: 10s, that: 'pods.running().exists(p, p.metadata.name == "sleeper")'}
  - {name: sleeper succeeds, eventually: 'pods.exists(p, p.metadata.name == "sleeper" && p.status.phase == "Succeeded")', between: [40s, 1m5s]}
  - {name: failer fails with 3, finally: 'pods.exists(p, p.metadata.name == "failer" && p.status.phase == "Failed" && p.status.containerStatuses[0].state.terminated.exitCode == 3)'}
  - {name: looper, finally: 'pods.exists(p, p.metadata.name == "looper" && p.status.containerStatuses[0].restartCount >= 5 && p.status.containerStatuses[0].restartCount <= 8)'}
  - {name: onfail, finally: 'pods.exists(p, p.metadata.name == "onfail" && p.status.phase == "Succeeded" && p.status.containerStatuses[0].restartCount == 0)'}
  - {name: stubborn there, always: 'pods.exists(p, p.metadata.name == "stubborn")', between: [0s, 1m59s]}
  - {name: stubborn gone, eventually: '!pods.exists(p, p.metadata.name == "stubborn")', between: [1m59s, 2m2s]}
  - {name: polite gone, eventually: '!pods.exists(p, p.metadata.name == "polite")', between: [1m30s, 1m33s]}
  - {name: never-stops gone, eventually: '!pods.exists(p, p.metadata.name == "never-stops")', between: [1m49s, 1m53s]}
  - {name: stops8 gone, eventually: '!pods.exists(p, p.metadata.name == "stops8")', between: [1m37s, 1m41s]}
  - {name: slow ready, eventually: 'pods.ready().exists(p, p.metadata.name == "slow")', between: [0s, 20s]}
  - {name: runs, finally: 'pods.exists(p, p.metadata.name == "runs" && p.status.phase == "Failed")'}
  - {name: sick restarted, eventually: 'pods.exists(p, p.metadata.name == "sick" && p.status.containerStatuses[0].restartCount == 1)', between: [2m, 2m45s]}
  - {name: crashloop seen, eventually: 'pods.exists(p, p.metadata.name == "looper" && p.status.containerStatuses[0].state.waiting.reason == "CrashLoopBackOff")'}
