ksim: 1
name: get-all
title: An application is restored from the output of kubectl get all
level: beginner
claims: [C24]
lesson: |
  `kubectl get all --all-namespaces -o yaml` looks like a complete backup. But `all` covers only a few resource types:
  pods, Services, Deployments, StatefulSets, DaemonSets, Jobs and a few more. It leaves out ConfigMaps, Secrets,
  Ingresses, PersistentVolumeClaims, PodDisruptionBudgets, roles, custom resources and even namespaces.

  Here the Deployment comes back, but its pods fail with `CreateContainerConfigError` because their ConfigMap is
  missing.

  In real life:

  - Keep the manifests you apply in Git. They are the best backup of your desired state.
  - `kubectl api-resources --verbs=list -o name` lists the resource types that actually exist.
  - Velero backs up all of them: see `ksim run three-backups`.
  - An etcd snapshot covers the whole cluster, but can only be restored as a whole.
duration: 6m
params: {kinds: all}
try: ["kinds=all,configmaps"]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 2
  addons: true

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
  - name: everything seems to be backed up
    at: 20s
    run: |
      kubectl get ${kinds} --namespace shop -o yaml > shop.yaml
      grep '^  kind:' shop.yaml | sort | uniq -c
  - name: somebody deletes the namespace
    at: 1m
    run: kubectl delete namespace shop
  - name: the namespace is not in the backup
    at: 2m
    run: kubectl create -f shop.yaml
    exit: 1
    output: namespaces "shop" not found
  - name: once the namespace is created, the rest can be restored
    after: 10s
    run: |
      kubectl create namespace shop
      kubectl create -f shop.yaml
    exit: 1 # the Deployment creates its ReplicaSet before kubectl gets to it
    output: deployment.apps/web created
  - name: the pods do not start
    at: 3m
    run: kubectl get pods --namespace shop
    output: CreateContainerConfigError
  - name: the settings are re-entered from memory
    at: 4m
    run: kubectl create configmap settings --namespace shop --from-literal=currency=EUR

expect:
  - name: the Deployment is back, but its ConfigMap is not
    at: 3m
    that: deployments.exists(d, d.metadata.name == "web") && !configmaps.exists(c, c.metadata.name == "settings")
  - name: no pod starts without the ConfigMap
    always: podsOf("shop/web").size() == 2 && podsOf("shop/web").ready().size() == 0
    between: [2m30s, 4m]
  - name: all pods run once the ConfigMap is back
    eventually: podsOf("shop/web").ready().size() == 2
    again: true
    between: [4m, 4m30s]

questions:
  - before: once the namespace is created, the rest can be restored
    ask: The pods read a ConfigMap, and the backup was made with kubectl get all. What comes back?
    choices: [everything, "the Deployment, but its pods do not start", only the pods]
    answer: 2
    shown: no pod starts without the ConfigMap
    at: 30s
    holds:
      - podsOf("shop/web").ready().size() == 2
      - podsOf("shop/web").size() == 2 && podsOf("shop/web").ready().size() == 0
      - '!deployments.exists(d, d.metadata.name == "web") && pods.exists(p, p.metadata.namespace == "shop")'
    because: "\"all\" does not include ConfigMaps, and the pods cannot start without theirs."

stage:
  steps:
    - step: do/everything-seems-to-be-backed-up
      reason: The file has a Deployment, a ReplicaSet and pods, and nothing else.
      deciding: 'kind:'
    - step: do/once-the-namespace-is-created-the-rest-can-be-restored
      reason: AlreadyExists does no harm here. The Deployment has created its ReplicaSet before kubectl got to it.
    - step: do/the-pods-do-not-start
      sentence: kubectl shows why the pods are stuck.
      reason: Their ConfigMap was not in the backup.
