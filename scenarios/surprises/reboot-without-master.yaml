ksim: 1
name: reboot-without-master
title: A worker reboots while the only control plane node is down
level: intermediate
claims: [C29, C30]
lesson: |
  Without a control plane the pods on the workers keep running, and crashed containers are restarted. But this works
  only as long as the kubelet keeps running, because it keeps its list of pods in memory.

  The list does not survive a restart. When a kubelet starts, it asks the API server for its pods, and until it gets a
  response, it runs none. So a worker that reboots in the meantime comes back empty. After the whole server room loses
  power, no application starts before the control plane does.

  When the control plane is back, the kubelet gets its list and starts the same pods.

  So after a power cut, start the control plane nodes first, and do not reboot workers while the control plane is down.
  Only static pods, files in `/etc/kubernetes/manifests`, start without an API server: that is how the control plane
  itself starts.
duration: 8m
try: [controlPlanes=3]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28

steps:
  - name: the only control plane node loses power
    at: 1m
    run: fault crash cp-1
  - name: worker-1 reboots
    at: 2m
    run: fault reboot worker-1 --for 20s
  - name: two minutes later no container is running there
    at: 4m30s
    run: ssh worker-1 crictl ps
    output: \ACONTAINER .*\n?\z
  - name: the control plane node is switched on again
    at: 5m
    run: fault start cp-1

expect:
  - name: worker-1 is up again, and no container starts
    always: machines["worker-1"].up && !machines["worker-1"].containers.exists(c, c.running)
    between: [3m, 5m]
  - name: the other worker keeps running
    always: machines["worker-2"].containers.exists(c, c.pod.startsWith("web-") && c.running && c.restarts == 0)
    steady: true
  - name: when the control plane is back, the pod starts again
    eventually: machines["worker-1"].containers.exists(c, c.pod.startsWith("web-") && c.running && c.restarts == 1)
    between: [5m20s, 7m]

questions:
  - before: worker-1 reboots
    ask: The control plane node is down. worker-1 reboots and is back after a minute. What happens to its pod?
    choices: [its kubelet starts it at once, it starts only when the control plane node is back, it starts on the other worker]
    answer: 2
    shown: worker-1 is up again, and no container starts
    at: 2m50s
    holds:
      - machines["worker-1"].containers.filter(c, c.pod.startsWith("web-") && c.running).size() == 1
      - machines["worker-1"].containers.filter(c, c.pod.startsWith("web-") && c.running).size() == 0 && machines["worker-2"].containers.filter(c, c.pod.startsWith("web-") && c.running).size() == 1
      - machines["worker-2"].containers.filter(c, c.pod.startsWith("web-") && c.running).size() == 2
    because: |
      A kubelet keeps its list of pods only in memory. After a restart it has to ask the API server.

stage:
  lens: heartbeats
  steps:
    - {step: do/the-only-control-plane-node-loses-power, lesson: true}
    - {step: do/worker-1-reboots, lesson: true}
    - {step: api-wrong/worker-1, lesson: true}
    - step: do/two-minutes-later-no-container-is-running-there
      lesson: true
      sentence: crictl lists no container on worker-1.
    - {step: do/the-control-plane-node-is-switched-on-again, lesson: true}
    - step: restarted/web
      lesson: true
      reason: Now the kubelet can ask the API server for its pods.
