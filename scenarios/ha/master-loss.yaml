ksim: 1
name: master-loss
title: The only control plane node loses power
level: beginner
claims: [C29, C30]
lesson: |
  The control plane makes the decisions, and the kubelets do the work. When the only control plane node is down, the
  pods on the workers keep running. A container that crashes is restarted, because the kubelet does that on its own.

  But nothing makes decisions any more. `kubectl` cannot connect. When a worker dies, its pods are not replaced. The
  Service keeps sending requests to the dead pod, and they fail, because only the control plane can remove a pod from
  the Service's endpoints.

  When the control plane comes back, the usual timers start: 50 s until the dead worker is marked NotReady, and another
  300 s until its pods are replaced.

  In real life, run three control plane nodes, so that losing one makes no difference.
duration: 16m
try: [controlPlanes=3]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 3
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 3
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          affinity:
            podAntiAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm:
                    topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels: {app: web}
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]
  - |
    apiVersion: v1
    kind: Pod
    metadata:
      name: steady
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      containers:
        - name: app
          image: nginx:1.28

traffic:
  - {name: users, service: web, every: 200ms, timeout: 5s, from: worker-2}

steps:
  - name: the control plane loses power
    at: 1m
    run: fault crash cp-1
  - name: kubectl gets no response
    at: 2m
    run: kubectl get pods
    exit: 1
    output: Unable to connect to the server
  - name: a container crashes
    at: 3m
    run: fault kill pod/steady
  - name: a worker dies too
    at: 4m
    run: fault crash worker-3
  - name: the control plane is switched on again
    at: 8m
    run: fault start cp-1

expect:
  - name: the application responds without a control plane
    always: traffic["users"].failed == 0
    between: [10s, 4m]
    steady: true
  - name: the API server does not respond
    always: '!api.ready["cp-1"]'
    between: [1m5s, 8m]
  - name: the kubelet restarts the crashed container
    eventually: machines["worker-1"].containers.exists(c, c.pod == "steady" && c.running && c.restarts == 1)
    between: [3m, 3m3s]
  - name: a third of the requests fail until the control plane is back
    at: 8m
    that: traffic["users"].failed > 340 && traffic["users"].failed < 460
  - name: only then does the dead worker become NotReady
    eventually: nodes["worker-3"].ready == "Unknown"
    between: [9m30s, 9m55s]
  - name: its pod is replaced five minutes later
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-3").ready().size() == 3
    between: [14m30s, 14m57s]

questions:
  - before: a container crashes
    ask: A container crashes while the control plane is down. Is it restarted?
    choices: ["yes, by the kubelet on its node", "yes, on another node", "no, not until the control plane is back"]
    answer: 1
    shown: the kubelet restarts the crashed container
    at: 30s
    holds:
      - machines["worker-1"].containers.exists(c, c.running && c.pod == "steady")
      - machines["worker-2"].containers.exists(c, c.running && c.pod == "steady") || machines["worker-3"].containers.exists(c, c.running && c.pod == "steady")
      - '!machines.exists(m, machines[m].containers.exists(c, c.running && c.pod == "steady"))'
    because: The kubelet restarts its pods' containers on its own.
  - before: a worker dies too
    ask: Now a worker dies, taking down one of the three pods behind a Service. What do the Service's users notice?
    choices: [nothing, a third of the requests fail for a minute, a third of the requests fail until the control plane is back]
    answer: 3
    shown: a third of the requests fail until the control plane is back
    at: 6m
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].failed < 200
      - traffic["users"].failed >= 200
    because: Only the control plane can remove a dead pod from the Service's endpoints. Until then it gets its share of the requests.

stage:
  lens: traffic
  steps:
    - {step: do/the-control-plane-loses-power, lesson: true}
    - {step: undisturbed/users, lesson: true}
    - {step: do/a-container-crashes, lesson: true}
    - {step: restarted/steady, lesson: true}
    - {step: do/a-worker-dies-too, lesson: true}
    - {step: failing/users, lesson: true}
    - step: recovered/users
      lesson: true
      sentence: Requests to web succeed again only after cp-1 is back, and has marked worker-3 NotReady.
    - {step: shown/a-third-of-the-requests-fail-until-the-control-plane-is-back, lesson: false}
