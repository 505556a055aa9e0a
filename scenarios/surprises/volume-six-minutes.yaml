ksim: 1
name: volume-six-minutes
title: A pod is force-deleted, and its disk is still attached to a dead machine
level: intermediate
lesson: |
  A ReadWriteOnce disk can be attached to only one machine at a time. Before it can be attached to another one, the old
  machine's kubelet has to unmount it. A dead machine cannot do that.

  When you delete the dead pod with `--force`, a new db-0 is created within seconds, but its disk is not there yet. The
  controller that attaches and detaches disks waits six minutes for the unmount, and then detaches the disk anyway.
  Until then the new pod is ContainerCreating, and `kubectl describe pod` shows `Multi-Attach error`.

  The six minutes begin when the old pod is deleted, not when the machine dies. As long as the old pod is Terminating,
  the disk is not released at all.

  To avoid this wait, see the scenario `out-of-service`.
duration: 11m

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
    run: fault crash $(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')
  - name: the administrator force-deletes the dead pod
    at: 3m
    run: kubectl delete pod db-0 --force
  - name: the new pod waits for its disk
    at: 5m
    run: kubectl describe pod db-0 | sed -n '/^Events/,$p'
    output: Multi-Attach error

expect:
  - name: a new db-0 is created at once
    eventually: podsOf("db").exists(p, p.status.phase == "Pending" && p.spec.nodeName != "")
    between: [3m, 3m5s]
  - name: the disk stays attached to the dead machine for six more minutes
    eventually: volumeattachments.all(v, machines[v.spec.nodeName].up)
    again: true
    between: [8m50s, 9m10s]
  - name: then the new db-0 runs
    eventually: podsOf("db").ready().size() == 1
    again: true
    between: [8m50s, 10m]

questions:
  - before: the administrator force-deletes the dead pod
    ask: The dead machine's pod is force-deleted. How long does it take until the new one runs, with the same disk?
    measured: then the new db-0 runs
    within: 45s
    because: |
      The dead machine cannot unmount the disk. The controller waits six minutes for that before it force-detaches the
      disk. Within another minute it is attached to the new machine, and the pod starts.
