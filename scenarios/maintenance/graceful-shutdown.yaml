ksim: 1
name: graceful-shutdown
title: Two workers reboot without a drain, and one of them shuts down gracefully
level: intermediate
lesson: |
  A 40 s reboot is too short for the cluster to notice: a node becomes NotReady only after 50 s without a heartbeat.
  Until the pod runs again, the Service keeps sending it a third of the requests, and they fail.

  A kubelet with `shutdownGracePeriod` in its configuration delays the shutdown. It reports the node as NotReady,
  terminates the pods in order, and reports that they have stopped. The Service stops using them, and the ReplicaSet
  replaces them at once.

  The setting has existed since v1.21. It is 0 by default, which means off. It goes in `/var/lib/kubelet/config.yaml`.

  This is a safety net for unplanned reboots. For planned ones use `kubectl drain`. A drain respects
  PodDisruptionBudgets, and it removes each pod from the Service before the pod stops. A graceful shutdown does neither,
  so a request or two may still be lost.
duration: 6m
try: [node-monitor-grace-period=20s]

cluster:
  topology: single
  workers: 3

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

traffic:
  - {name: users, service: web, every: 50ms, timeout: 3s, from: cp-1}

steps:
  - name: graceful shutdown is enabled on worker-2
    at: 30s
    on: worker-2
    run: |
      sed -i '/^shutdownGracePeriod/d' /var/lib/kubelet/config.yaml
      echo 'shutdownGracePeriod: 30s' >> /var/lib/kubelet/config.yaml
      echo 'shutdownGracePeriodCriticalPods: 10s' >> /var/lib/kubelet/config.yaml
      systemctl restart kubelet
  - name: worker-1 reboots
    at: 1m
    on: admin
    run: ssh worker-1 reboot
    exit: any
  - name: worker-2 reboots
    at: 3m
    run: ssh worker-2 reboot
    exit: any
  - name: worker-2's pod was replaced, and worker-1's was restarted
    at: 5m
    run: kubectl get pods -o wide

expect:
  - name: worker-1 stays Ready throughout
    always: nodes["worker-1"].ready == "True"
    steady: true
  - name: requests fail until its pod runs again
    at: 2m
    that: traffic["users"].failed > 150 && podsOf("web").on("worker-1").ready().exists(p, p.status.containerStatuses[0].restartCount == 1)
  - name: worker-2 is NotReady at once
    eventually: nodes["worker-2"].ready == "False"
    between: [3m, 3m2s]
  - name: its pod is replaced at once
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-2").ready().size() == 3
    between: [3m, 3m5s]
  - name: the second reboot loses hardly any requests
    finally: traffic["users"].failed > 150 && traffic["users"].failed < 330

questions:
  - before: worker-1 reboots
    ask: |
      worker-1 reboots without a drain, and is back after 40 s. One of three pods behind a Service runs there. What do
      users notice?
    choices:
      - nothing, the Service uses the other two
      - a third of the requests fail until the pod runs again
      - all requests fail for a few seconds
    answer: 2
    shown: requests fail until its pod runs again
    at: 1m
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 100 && traffic["users"].longestOutage < duration("2s")
      - traffic["users"].longestOutage > duration("3s")
    because: |
      The cluster is not told about the reboot, and would notice it only after 50 s. Until then the Service uses all
      three pods.
  - before: worker-2 reboots
    ask: |
      worker-2 reboots too, but its kubelet has a shutdownGracePeriod. What happens to its pod?
    choices: [it is replaced on another worker at once, it starts again on worker-2, it is replaced after five minutes]
    answer: 1
    shown: its pod is replaced at once
    at: 10s
    holds:
      - podsOf("web").filter(p, p.spec.nodeName != "worker-2").ready().size() == 3
      - podsOf("web").filter(p, p.spec.nodeName != "worker-2").ready().size() == 2
      - podsOf("web").filter(p, p.spec.nodeName != "worker-2").ready().size() == 2
    because: |
      The kubelet terminates the pod and reports that before the machine goes down. The ReplicaSet does not count
      terminated pods.
