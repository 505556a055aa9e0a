ksim: 1
name: drain-dead-worker
title: The administrator drains a dead worker
level: intermediate
claims: [C07]
lesson: |
  On its own, the cluster replaces the pods of a dead worker after almost six minutes. You can speed this up:
  `kubectl drain` marks the pods for deletion at once, and their controllers create new ones elsewhere.

  The command itself never finishes. It waits for the old pod to disappear, and only the kubelet on the dead worker
  could confirm that. So give it a `--timeout`, and do not worry about the error at the end: check with
  `kubectl get pods -o wide`.

  Do this only when you know that the machine is really off. If only its network has failed, the old pod keeps running
  alongside the new one. A web server can cope with that. For a database it would be dangerous, so a StatefulSet creates
  the new pod only when the old one is gone.
duration: 6m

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

steps:
  - name: worker-1 loses power
    at: 1m
    run: fault crash worker-1
  - name: the administrator drains worker-1
    at: 2m30s
    run: kubectl drain worker-1 --ignore-daemonsets --timeout=60s
    exit: 1
    output: context deadline exceeded
  - name: the old pod is still listed, and the new one is running
    at: 4m
    run: kubectl get pods -o wide

expect:
  - name: the pod is replaced when the drain begins
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [2m30s, 2m35s]
  - name: the old pod stays Terminating
    always: podsOf("web").on("worker-1").terminating().size() == 1
    between: [2m31s, 6m]

questions:
  - before: the administrator drains worker-1
    ask: |
      worker-1 has been dead for a minute and a half. Now you run kubectl drain on it, with a timeout of 60 s. What
      happens?
    choices:
      - nothing, because the worker does not respond
      - its pod is replaced at once, and the drain succeeds
      - its pod is replaced at once, and the drain fails with an error
    answer: 3
    shown: the old pod stays Terminating
    at: 30s
    holds:
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 2
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3 && podsOf("web").on("worker-1").size() == 0
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3 && podsOf("web").on("worker-1").size() == 1
    because: |
      The deletion is written to the API, and that is enough for the ReplicaSet. The drain also waits until the old pod
      is gone, and only the dead worker's kubelet could confirm that.
