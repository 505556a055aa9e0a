ksim: 1
name: balancer-lost
title: The only load balancer is off for six minutes
level: advanced
lesson: |
  Workers reach the API through the load balancer. Without it no heartbeats arrive, and healthy workers become NotReady.

  Since v1.33 the kubelet on each control plane node uses the API server on its own machine (kubeadm's
  `ControlPlaneKubeletLocalMode`). So the control plane nodes stay Ready, the workers look dead, and after 300 s their
  pods are marked for deletion. The kubelets learn about it when the load balancer returns, and stop every pod. A single
  test run with real v1.36 components showed the same: all nine of its pods were marked for deletion.

  Up to v1.32 the control plane nodes became NotReady, too. When no node at all is Ready, the controller manager stops
  evicting, and most or all pods stay: see `ksim run balancer-lost-before`.

  Larger clusters lose fewer pods: eviction stops in a zone where at least three nodes and 55% are NotReady.

  Run two load balancers with one virtual IP (`ksim run two-balancers`). If you lose the only one, let the workers'
  kubelets connect to a control plane node directly: put its address in `/etc/kubernetes/kubelet.conf` on each worker.
  You can practise this in the drill `dead-balancer`.
duration: 10m
params: {release: v1.36}

cluster:
  kubernetes: ${release}
  topology: stacked
  controlPlanes: 3
  workers: 3
  zones: [a, b, c]

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 6
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
          annotations:
            container.ksim.dev/web: "starts=20s ports=80"    # the application needs 20 s to start
        spec:
          containers:
            - name: web
              image: shop:1.4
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
  - {name: users, service: web, every: 200ms, timeout: 2s, from: worker-1}

steps:
  - name: the load balancer loses power
    at: 1m
    run: fault crash lb-1
  - name: the API servers still respond to direct requests
    at: 3m
    run: kubectl --server https://cp-1:6443 get nodes
  - name: the load balancer is switched on again
    at: 7m
    run: fault start lb-1

expect:
  - name: all workers become NotReady
    eventually: '["worker-1", "worker-2", "worker-3"].all(w, nodes[w].ready == "Unknown")'
    between: [1m38s, 2m2s]
  - name: the control plane nodes stay Ready
    always: '["cp-1", "cp-2", "cp-3"].all(m, nodes[m].ready == "True")'
    steady: true
  - name: after five more minutes every pod is marked for deletion
    eventually: podsOf("web").terminating().size() == 6
    between: [6m38s, 7m2s]
  - name: users notice nothing until the load balancer returns
    at: 7m
    that: traffic["users"].failed == 0 && podsOf("web").ready().size() == 0
  - name: then the application is down for more than 10 s
    finally: traffic["users"].longestOutage > duration("10s")
  - name: the outage lasts until the new pods have started
    eventually: podsOf("web").ready().size() == 6
    again: true
    between: [7m30s, 9m30s]

questions:
  - before: the load balancer loses power
    ask: The load balancer in front of three healthy control plane nodes is off for six minutes. What happens to the application's pods?
    choices:
      - they keep running, and nothing happens to them
      - they keep running, and all are stopped when the load balancer returns
      - they are stopped after about six minutes, while the load balancer is off
      - the pods on one worker are replaced, and the others keep running
    answer: 2
    shown: then the application is down for more than 10 s
    at: 6m3s
    holds:
      - podsOf("web").terminating().size() == 0
      - podsOf("web").terminating().size() == 6 && machines.filter(m, machines[m].containers.exists(c, c.running && c.pod.startsWith("web"))).size() == 3
      - podsOf("web").terminating().size() == 6 && machines.filter(m, machines[m].containers.exists(c, c.running && c.pod.startsWith("web"))).size() == 0
      - podsOf("web").terminating().size() == 2
    because: |
      The controller manager gets no heartbeats from the workers, and evicts their pods. The kubelets learn about this
      only when they can reach the API again.
