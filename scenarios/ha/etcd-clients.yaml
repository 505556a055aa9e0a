ksim: 1
name: etcd-clients
title: A firewall cuts the workers off from etcd
level: beginner
claims: [C38]
lesson: |
  Every component reads and writes through the API server. Only the API server has etcd's address (`--etcd-servers`) and
  a certificate for it. The controller manager, the scheduler, the kubelets and `kubectl` never connect to etcd, even if
  they run on the same machine.

  So a firewall can block etcd's port 2379 for all other machines. Nothing changes, and new pods start as before. But if
  the API server itself cannot reach etcd, the API is down, even though both are healthy.

  In real life, set up such a firewall, and protect etcd's certificates. Anyone with direct access to etcd can read
  every Secret and change anything, because only the API server checks user permissions (RBAC).
duration: 4m

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 2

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
  - name: only one control plane file mentions etcd's port
    at: 30s
    on: cp-1
    run: grep -l 2379 /etc/kubernetes/*.conf /etc/kubernetes/manifests/*
    output: ^/etc/kubernetes/manifests/kube-apiserver.yaml$
  - name: a firewall cuts the workers and the administrator off from etcd
    at: 1m
    run: fault partition etcd-1,etcd-2,etcd-3 worker-1,worker-2,admin
  - name: the Deployment is scaled up
    after: 10s
    run: kubectl scale deployment web --replicas 4
  - name: the firewall cuts off the API server too
    at: 2m
    run: fault partition etcd-1,etcd-2,etcd-3 cp-1
  - name: kubectl fails
    at: 2m30s
    run: kubectl get pods --request-timeout 10s
    exit: 1

expect:
  - name: new pods start even though the workers cannot reach etcd
    eventually: podsOf("web").ready().size() == 4
    between: [1m10s, 1m15s]
  - name: the API server is useless without etcd
    always: '!api.ready["cp-1"]'
    between: [2m10s, 4m]
  - name: the nodes stay Ready throughout
    never: nodes.exists(n, nodes[n].ready != "True")
    steady: true

questions:
  - before: a firewall cuts the workers and the administrator off from etcd
    ask: The workers can no longer reach etcd. What stops working?
    choices: [nothing, the kubelets cannot report their status, new pods cannot start, kubectl shows stale data]
    answer: 1
    shown: new pods start even though the workers cannot reach etcd
    at: 58s
    holds:
      - podsOf("web").ready().size() == 4 && nodes.all(n, nodes[n].ready == "True")
      - nodes.exists(n, nodes[n].ready == "Unknown")
      - podsOf("web").ready().size() < 4
      - podsOf("web").size() == 2
    because: Kubelets and kubectl talk only to the API server, and the API server can still reach etcd.
