ksim: 1
name: out-of-service
title: The administrator tells the cluster that a dead machine is really off
level: intermediate
lesson: |
  A dead machine holds on to two things: a StatefulSet's pod, which stays Terminating, and the pod's disk, which stays
  attached. The cluster does not release them by itself, because the machine might only be unreachable, and still be
  writing.

  If you know that it is off, tell the cluster:
  `kubectl taint nodes NAME node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`. The pods that do not tolerate
  this taint are force-deleted, and their disks are detached at once. Compare `volume-six-minutes`, where only the pod
  is force-deleted.

  Cut the machine's power first: if it is still running, the taint can destroy data. And remove the taint when the
  machine is back, because that does not happen automatically. The taint has worked since v1.26.
duration: 6m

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
              volumeMounts:
                - {name: data, mountPath: /var/lib/postgresql/data}
      volumeClaimTemplates:
        - metadata:
            name: data
          spec:
            accessModes: [ReadWriteOnce]
            resources: {requests: {storage: 10Gi}}

steps:
  - name: db-0's machine loses power
    at: 1m
    run: |
      node=$(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')
      fault crash $node
  - name: the administrator tells the cluster that it is off
    at: 3m
    run: kubectl taint nodes $node node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
  - name: the disk is attached to the other machine
    at: 5m
    run: kubectl get volumeattachments

expect:
  - name: while the node is only NotReady, nothing moves
    at: 3m
    that: podsOf("db").size() == 1 && podsOf("db").ready().size() == 0 && podsOf("db").terminating().size() == 0
  - name: with the taint the disk leaves the dead machine
    eventually: volumeattachments.all(v, machines[v.spec.nodeName].up)
    again: true
    between: [3m, 3m30s]
  - name: db-0 runs elsewhere within a minute
    eventually: podsOf("db").ready().size() == 1
    again: true
    between: [3m, 4m]

questions:
  - before: the administrator tells the cluster that it is off
    ask: The dead machine gets the out-of-service taint. After how many seconds does db-0 run elsewhere, with its disk?
    measured: db-0 runs elsewhere within a minute
    within: 20s
    because: |
      The taint says that nothing on this machine can still write, so the pod and its disk are released at once.
