ksim: 1
name: daemonset-update-dead-node
title: A DaemonSet is updated while one machine is dead
level: intermediate
lesson: |
  A DaemonSet runs one pod on each node and updates them one by one: at most `maxUnavailable` may be unavailable, 1 by
  default.

  The pod on the dead machine is already unavailable, so no other pod may be. The update replaces that pod first. It is
  marked for deletion and stays Terminating, because only the dead machine's kubelet could confirm that it has stopped.
  No other pod is updated, however long you wait. A security fix would reach none of the healthy nodes.

  Delete the stuck pod with `--force`, if you are sure that the machine is off, or delete the node from the cluster.
  Then the update continues. In a large cluster there is always a dead machine, so set `maxUnavailable` to a few
  percent.
duration: 7m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 4

manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata:
      name: agent
    spec:
      selector:
        matchLabels: {app: agent}
      template:
        metadata:
          labels: {app: agent}
        spec:
          containers:
            - name: agent
              image: agent:1

steps:
  - name: worker-2 loses power
    at: 30s
    run: fault crash worker-2
  - name: the DaemonSet is updated
    at: 2m
    run: |
      kubectl set image daemonset/agent agent=agent:2
      kubectl rollout status daemonset/agent --timeout=2m
    exit: 1
  - name: the pod on the dead machine blocks the update
    after: 1s
    run: kubectl get pods -o wide
  - name: it is force-deleted
    at: 5m
    run: |
      kubectl delete pod --force $(kubectl get pods -o wide | awk '/worker-2/ {print $1}')
      kubectl rollout status daemonset/agent --timeout=1m

expect:
  - name: the update begins with the pod on the dead machine
    eventually: podsOf("agent").on("worker-2").terminating().size() == 1
    between: [2m, 2m5s]
  - name: after three minutes no healthy node has the new version
    at: 5m
    that: podsOf("agent").size() == 4 && podsOf("agent").terminating().size() == 1 && podsOf("agent").all(p, p.spec.containers[0].image == "agent:1")
  - name: without the stuck pod, the update completes
    eventually: podsOf("agent").ready().filter(p, p.spec.containers[0].image == "agent:2").size() == 3
    between: [5m, 6m]

questions:
  - before: the DaemonSet is updated
    ask: One of four workers is dead. How many of the three healthy ones get the new version of the DaemonSet?
    choices: [none, all three, two because one must stay]
    answer: 1
    shown: after three minutes no healthy node has the new version
    at: 2m50s
    holds:
      - podsOf("agent").ready().filter(p, p.spec.containers[0].image == "agent:2").size() == 0
      - podsOf("agent").ready().filter(p, p.spec.containers[0].image == "agent:2").size() == 3
      - podsOf("agent").ready().filter(p, p.spec.containers[0].image == "agent:2").size() == 2
    because: |
      One pod may be unavailable during the update, and one already is: the one on the dead machine.
