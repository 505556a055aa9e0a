ksim: 1
name: 08-etcd-quorum-loss
title: Two of three etcd members are lost under one API server
# Recorded, from the loss: readyz fails after 2.0 s; the controller manager exits after 10.9, the scheduler after 16.6 s;
# kubectl create fails after 7.5 s at first and after 34 to 37 s later, get after 60 s. Back after 240 s: writes after 1.5,
# ready after 1.8, the lock of the controller manager taken after 19.9, the scheduler's after 49.7 s (18 to 50). Nobody was
# NotReady or evicted.
duration: 8m
cluster:
  topology: external
  install: systemd
  controlPlanes: 1
  etcd: 3
  workers: 4
  loadBalancer: false
  flags: # as there: with a kubeconfig for it they look up at their start how to know callers, and wait for that
    kube-controller-manager: {authentication-kubeconfig: ""}
    kube-scheduler: {authentication-kubeconfig: ""}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
traffic:
  - {name: writes, api: write, every: 1s}
steps:
  - {name: a member is killed for good, at: 1m, on: etcd-1, run: "fault kill etcd@etcd-1 && systemctl stop etcd"}
  - {name: and another, at: 1m, on: etcd-2, run: "fault kill etcd@etcd-2 && systemctl stop etcd"}
  - name: a write sent while the old leader is believed in
    at: 1m300ms
    run: time kubectl create configmap a
    exit: 1
    output: 'error: failed to create configmap: etcdserver: request timed out\n\nreal\s+0m7\.[1-5]'
    background: true
  - name: a read
    at: 1m500ms
    run: time kubectl get pods
    exit: 1
    output: '^Error from server \(Timeout\): the server was unable to return a response in the time allotted, but may still be processing the request \(get pods\)\n\nreal\s+1m0\.[1-5]'
    background: true
  - name: the API server is not ready, as a check waits 2 s for etcd, and there are two
    at: 1m5s
    run: time kubectl get --raw /readyz
    exit: 1
    output: '\[-\]etcd failed: reason withheld(.|\n)*\[-\]etcd-readiness failed: reason withheld(.|\n)*real\s+0m4\.[1-4]'
    background: true
  - name: a write without a leader
    at: 1m20s
    run: time kubectl create configmap b
    exit: 1
    output: 'error: failed to create configmap: Timeout: request did not complete within requested timeout - context deadline exceeded\n\nreal\s+0m34\.[1-5]'
    background: true
  - name: a read without a cache
    at: 2m30s
    run: time kubectl get pods
    exit: 1
    output: '^Error from server \(Timeout\): the server was unable to return a response in the time allotted.*\n\nreal\s+1m'
    background: true
  - {name: one is back, at: 5m, on: etcd-1, run: systemctl start etcd}
expect:
  - {name: a leader steps down that hears no majority (1.6), eventually: '!etcd.quorum && etcd.leader == ""', between: [1m, 1m2s100ms]}
  - {name: without a majority the API server cannot be ready, always: '!api.ready["cp-1"]', between: [1m2s100ms, 5m]}
  - name: the controller manager gives up after 10 s without a renewal (10.9)
    eventually: 't > duration("1m") && !("kube-controller-manager" in machines["cp-1"].processes)'
    between: [1m10s, 1m12s100ms]
  - name: the scheduler 5 s later, in which it tries to release (16.6)
    eventually: 't > duration("1m") && !("kube-scheduler" in machines["cp-1"].processes)'
    between: [1m15s, 1m17s200ms]
  - {name: nothing is written, always: '!traffic["writes"].up', between: [1m12s, 5m]}
  - {name: a leader again, eventually: 't > duration("5m") && etcd.leader != ""', between: [5m, 5m2s100ms]}
  - {name: ready again, eventually: 't > duration("5m") && api.ready["cp-1"]', between: [5m, 5m4s500ms]}
  - {name: a controller manager leads when the lock has been silent for 15 s (19.9), eventually: 't > duration("5m") && leaders("kube-controller-manager").size() == 1', between: [5m15s, 5m26s]}
  # 429 with Retry-After: 30 meets an informer that has the answer of etcd before the API server's cache has its own.
  - name: so does a scheduler, or 30 s later if one of its informers was told to come again (18 to 50)
    eventually: 't > duration("5m") && leaders("kube-scheduler").size() == 1'
    between: [5m15s, 5m56s]
  - {name: no node is suspected, never: 'nodes.exists(n, nodes[n].ready != "True")'}
  - {name: nobody is evicted, never: 'pods.terminating().size() > 0'}
  - {name: no container has noticed, finally: 'podsOf("web").all(p, p.status.containerStatuses[0].restartCount == 0)'}
