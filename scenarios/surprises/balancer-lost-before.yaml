ksim: 1
name: balancer-lost-before
title: The only load balancer is off for six minutes, in v1.32
level: advanced
lesson: |
  This is `balancer-lost` with an older release. Up to v1.32 every kubelet reaches the API through the load balancer,
  even on the control plane nodes. So all six nodes become NotReady.

  The controller manager is prepared for this: when no node at all is Ready, the problem is more likely to be on its own
  side than on all machines at once. It removes the `NoExecute` taints again and stops evicting. When the load balancer
  returns, the heartbeats arrive, and the same pods keep running.

  It is a race, though. The controller manager may taint workers in the same pass in which it finds the last node
  NotReady. Such a taint can stay, and that worker's pods are deleted after 300 s. This happens in about one in ten runs
  of this scenario. In the one run that was measured with real Kubernetes components, two of four workers lost their
  pods: 4 of 9.

  Since v1.33 the control plane nodes stay Ready, so this protection does not apply, and all pods are evicted. Before you
  upgrade, add a second load balancer.
duration: 9m
params: {release: v1.32}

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
  - name: all six nodes become NotReady
    eventually: nodes.all(n, nodes[n].ready == "Unknown")
    between: [1m28s, 2m]
  - name: at least one worker keeps its pods
    never: podsOf("web").terminating().size() > 4
    steady: true
  - name: users notice nothing while the load balancer is off
    at: 7m
    that: traffic["users"].failed == 0 && podsOf("web").ready().size() == 0
  - name: all nodes are Ready again when the load balancer is back
    eventually: nodes.all(n, nodes[n].ready == "True")
    again: true
    between: [7m20s, 8m30s]

questions:
  - before: the load balancer loses power
    ask: >-
      Without the load balancer all nodes become NotReady, workers and control plane nodes alike. Which pods are evicted
      after six minutes?
    choices: ["none, or those of some workers", all of them, only those on control plane nodes]
    answer: 1
    shown: at least one worker keeps its pods
    at: 6m
    holds:
      - podsOf("web").terminating().size() <= 4
      - podsOf("web").terminating().size() == 6
      - podsOf("web").terminating().size() == 0 && pods.terminating().size() > 0
    because: |
      When no node at all is Ready, the controller manager assumes a network fault and stops evicting. Only a worker that
      was tainted at that very moment may still lose its pods.
