ksim: 1
name: get-all
title: An application is restored from the output of kubectl get all
level: beginner
claims: [C24]
lesson: |
  `kubectl get all --all-namespaces -o yaml` looks like a backup of everything. But `all` is a short list of kinds: pods, Services,
  Deployments, StatefulSets, DaemonSets, Jobs and a few more. ConfigMaps, Secrets, Ingresses, PersistentVolumeClaims,
  PodDisruptionBudgets, roles, custom resources and even namespaces are not in it.

  So here the Deployment returns, and its pods cannot start: `CreateContainerConfigError`, because their ConfigMap is missing.

  In real life:

  - keep the files that you apply in Git. They are the best backup of what you wanted.
  - `kubectl api-resources --verbs=list -o name` prints the kinds that really exist.
  - a tool such as Velero saves all of them, and the data in volumes.
  - a snapshot of etcd saves the whole cluster, but can only be restored as a whole.
duration: 6m
try: [disk.fsync=200ms]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 2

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
      name: settings
      namespace: shop
    data:
      currency: EUR
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
      namespace: shop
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
              envFrom:
                - configMapRef: {name: settings}

steps:
  - name: everything is saved, it seems
    at: 20s
    run: |
      kubectl get all --namespace shop -o yaml > shop.yaml
      grep '^  kind:' shop.yaml | sort | uniq -c
  - name: somebody deletes the namespace
    at: 1m
    run: kubectl delete namespace shop
  - name: the backup does not have the namespace
    at: 2m
    run: kubectl create -f shop.yaml
    exit: 1
    output: namespaces "shop" not found
  - name: once the namespace is created, the rest can be restored
    after: 10s
    run: |
      kubectl create namespace shop
      kubectl create -f shop.yaml
    exit: 1 # the Deployment has created its ReplicaSet before the backup does
    output: deployment.apps/web created
  - name: the pods do not start
    at: 3m
    run: kubectl get pods --namespace shop
    output: CreateContainerConfigError
  - name: the settings are entered again, from memory
    at: 4m
    run: kubectl create configmap settings --namespace shop --from-literal=currency=EUR

expect:
  - name: the Deployment is back, its ConfigMap is not
    at: 3m
    that: deployments.exists(d, d.metadata.name == "web") && !configmaps.exists(c, c.metadata.name == "settings")
  - name: without it no pod starts
    always: podsOf("shop/web").size() == 2 && podsOf("shop/web").ready().size() == 0
    between: [2m30s, 4m]
  - name: with it all pods run
    eventually: podsOf("shop/web").ready().size() == 2
    again: true
    between: [4m, 4m30s]

questions:
  - before: once the namespace is created, the rest can be restored
    ask: The backup was made with kubectl get all. What comes back?
    choices: [everything, "the Deployment, but its pods do not start", only the pods]
    answer: 2
    shown: without it no pod starts
    at: 30s
    holds:
      - podsOf("shop/web").ready().size() == 2
      - podsOf("shop/web").size() == 2 && podsOf("shop/web").ready().size() == 0
      - '!deployments.exists(d, d.metadata.name == "web") && pods.exists(p, p.metadata.namespace == "shop")'
    because: The word all does not include ConfigMaps, and the pods need theirs.
