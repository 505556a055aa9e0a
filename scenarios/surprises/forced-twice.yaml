ksim: 1
name: forced-twice
title: A machine stops responding, and its database pod is force-deleted
level: advanced
lesson: |
  The machine that runs db-0 stops responding. It looks dead, but only its network cable is unplugged. Its kubelet and
  its containers keep running.

  `kubectl delete pod --force` removes the pod from the API without waiting for the machine. The StatefulSet sees that
  db-0 is gone, and creates another one. Now there are two databases that both run as db-0. If both can reach the same
  storage or the same clients, data is destroyed. kubectl warns: the resource "may continue to run on the cluster
  indefinitely".

  When the network is back, the kubelet learns that its pod no longer exists, and kills the old one, with hardly any
  time to shut down.

  This is why a StatefulSet waits (see `sts-poweroff`). Before you use `--force`, make sure that the machine is off:
  switch it off yourself, or through your cloud provider.
duration: 7m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: db
    spec:
      serviceName: db
      replicas: 1
      selector:
        matchLabels: {app: db}
      template:
        metadata:
          labels: {app: db}
        spec:
          containers:
            - name: db
              image: postgres:17

steps:
  - name: db-0's machine loses its network
    at: 1m
    run: |
      node=$(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')
      fault isolate $node
  - name: the administrator assumes it is dead, and force-deletes db-0
    at: 3m
    run: kubectl delete pod db-0 --force
  - name: kubectl shows one db-0
    at: 4m
    run: kubectl get pods -o wide
  - name: the network is back
    at: 5m
    run: fault heal

expect:
  - name: two databases run as db-0
    always: machines.filter(m, machines[m].containers.exists(c, c.pod == "db-0" && c.running)).size() == 2
    between: [3m5s, 5m]
  - name: kubectl lists only one
    always: podsOf("db").size() == 1
    between: [3m5s, 7m]
    steady: true
  - name: when the network is back, the old one is killed
    eventually: machines.filter(m, machines[m].containers.exists(c, c.pod == "db-0" && c.running)).size() == 1
    again: true
    between: [5m, 6m]

questions:
  - before: the administrator assumes it is dead, and force-deletes db-0
    ask: db-0's machine has lost its network, but is still running. Now db-0 is force-deleted. How many databases run as db-0 then?
    choices: [none, one, two]
    answer: 3
    shown: two databases run as db-0
    at: 1m
    holds:
      - machines.filter(m, machines[m].containers.exists(c, c.pod == "db-0" && c.running)).size() == 0
      - machines.filter(m, machines[m].containers.exists(c, c.pod == "db-0" && c.running)).size() == 1
      - machines.filter(m, machines[m].containers.exists(c, c.pod == "db-0" && c.running)).size() == 2
    because: |
      Force deletion only removes the pod from the API. The machine has no way to find out, and the replacement starts.

stage:
  steps:
    - step: do/kubectl-shows-one-db-0
      reason: The old db-0 still runs on the machine that is cut off.
