ksim: 1
name: namespace-stuck
title: "A namespace is deleted: when does it disappear?"
level: intermediate
lesson: |
  `kubectl delete namespace` deletes everything in it first. One object cannot be removed: it has a finalizer, a marker
  that says "there is something to clean up first". Here an operator would do that, and then remove the finalizer. But
  the operator has already been uninstalled.

  `kubectl get all -n shop` shows nothing, because `all` leaves out many kinds. But the namespace itself has the answer:
  `kubectl get namespace shop -o yaml` shows the kind and the finalizer under `conditions`.

  Find out what has to be cleaned up (a cloud disk, a DNS entry), do that by hand, and then remove the finalizer from
  the object. Do not remove the namespace's own finalizer, although many guides recommend it: the object would stay in
  etcd, and reappear in the next namespace with this name.

  Before you uninstall an operator, delete its objects.
duration: 10m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 1

manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata:
      name: shop
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: queue
      namespace: shop
      finalizers: [operator.example.com/cleanup]     # this operator was uninstalled
    data:
      size: "3"

steps:
  - name: the namespace is deleted
    at: 30s
    run: kubectl delete namespace shop --timeout 1m
    exit: 1
    output: timed out
  - name: it seems to be empty
    at: 2m
    run: |
      kubectl get namespace shop
      kubectl get all -n shop
    output: No resources found
  - name: its conditions show what is left
    after: 1s
    run: kubectl get namespace shop -o yaml | grep 'message:.*remaining'
    output: operator.example.com/cleanup
  - name: the finalizer is removed from the object
    at: 8m
    run: |
      kubectl patch configmap queue -n shop --type merge -p '{"metadata": {"finalizers": null}}'

expect:
  - name: the object is marked for deletion, and stays
    always: configmaps.exists(c, c.metadata.name == "queue" && has(c.metadata.deletionTimestamp))
    between: [45s, 8m]
  - name: the namespace stays Terminating
    always: namespaces.exists(n, n.metadata.name == "shop" && n.status.phase == "Terminating")
    between: [45s, 8m]
  - name: without the finalizer both disappear
    eventually: '!configmaps.exists(c, c.metadata.name == "queue") && !namespaces.exists(n, n.metadata.name == "shop")'
    between: [8m, 9m]

questions:
  - before: it seems to be empty
    ask: A namespace has been Terminating for a minute, and the operator that managed an object in it is gone. When does it disappear?
    choices:
      - after the usual grace period of 30 s
      - after about five minutes, when the garbage collector removes it
      - not until somebody changes the object
    answer: 3
    shown: the namespace stays Terminating
    at: 5m
    holds:
      - '!namespaces.exists(n, n.metadata.name == "shop")'
      - '!namespaces.exists(n, n.metadata.name == "shop")'
      - namespaces.exists(n, n.metadata.name == "shop")
    because: |
      The object has a finalizer that only the missing operator would remove. Nothing in Kubernetes will remove it for
      you.
