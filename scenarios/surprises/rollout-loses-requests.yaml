ksim: 1
name: rollout-loses-requests
title: "A new version of healthy pods is rolled out: do users notice?"
level: intermediate
lesson: |
  Both applications get a new version. Every pod is healthy, and each new one is ready before an old one is removed.
  Still, requests to `plain` fail, and requests to `patient` do not.

  When a pod is deleted, two things begin at the same time. Its kubelet sends SIGTERM, and the server exits. Meanwhile
  the control plane removes the pod from the Service's endpoints, and the kube-proxy on each node changes its rules. The
  server exits first. For up to a second, new connections still go to a pod that is gone.

  `patient` has a `preStop` hook that sleeps for 5 s before SIGTERM. During that time the pod still responds, and by the
  end no more requests arrive.

  Give every pod behind a Service such a hook: `lifecycle: {preStop: {sleep: {seconds: 5}}}` (since v1.30; before,
  `exec: {command: [sleep, "5"]}`).
duration: 2m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 3

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: plain
    spec:
      replicas: 4
      selector:
        matchLabels: {app: plain}
      template:
        metadata:
          labels: {app: plain}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
              readinessProbe:
                httpGet: {path: /, port: 80}
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: patient
    spec:
      replicas: 4
      selector:
        matchLabels: {app: patient}
      template:
        metadata:
          labels: {app: patient}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
              readinessProbe:
                httpGet: {path: /, port: 80}
              lifecycle:
                preStop:
                  sleep: {seconds: 5}
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: plain
    spec:
      selector: {app: plain}
      ports: [{port: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: patient
    spec:
      selector: {app: patient}
      ports: [{port: 80}]

traffic:
  - {name: plain, service: plain, every: 20ms, timeout: 2s, from: worker-1}
  - {name: patient, service: patient, every: 20ms, timeout: 2s, from: worker-1}

steps:
  - name: both applications get a new version
    at: 1m
    run: |
      kubectl set image deployment/plain web=nginx:1.29
      kubectl set image deployment/patient web=nginx:1.29

expect:
  - name: at least three pods of each are ready all the time
    always: podsOf("plain").ready().size() >= 3 && podsOf("patient").ready().size() >= 3
    between: [20s, 2m]
    steady: true
  - name: plain loses requests
    finally: traffic["plain"].failed >= 10
  - name: patient loses none
    finally: traffic["patient"].failed == 0 && podsOf("patient").all(p, p.spec.containers[0].image == "nginx:1.29")

questions:
  - before: both applications get a new version
    ask: Four pods with a readiness probe get a new version, one after another. How many requests are lost?
    choices:
      - none, since enough pods are always ready
      - some, because a pod stops before every node knows about it
      - a quarter of all requests, as long as the rollout takes
    answer: 2
    shown: plain loses requests
    at: 50s
    holds:
      - traffic["plain"].failed == 0
      - traffic["plain"].failed > 0 && traffic["plain"].failed < 125
      - traffic["plain"].failed >= 125
    because: |
      The server exits at once, and kube-proxy on each node finds out up to a second later. Until then the pod still
      gets new connections.
