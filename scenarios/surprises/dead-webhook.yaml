ksim: 1
name: dead-webhook
title: A worker dies, and with it the only pod of an admission webhook
level: advanced
lesson: |
  An admission webhook is a program that the API server calls before it stores an object. This one checks every new pod.
  It runs in the cluster itself, in a single pod, and its `failurePolicy` is `Fail`: if it does not respond, the request
  is rejected.

  When that pod is lost, no pod can be created in the whole cluster. That includes the replacement for the webhook's own
  pod, so the cluster cannot recover by itself. There are no Pending pods to look at, because they were never stored.
  The error is in the ReplicaSets' events: `kubectl get events -A --field-selector reason=FailedCreate`.

  Webhooks are never called for changes to their own configuration, so you can always delete or patch that. Afterwards
  the controllers may still wait for minutes: they double their backoff delay after each failure.

  To prevent this, exclude the webhook's own namespace and `kube-system` with a `namespaceSelector`, and run several
  replicas on different nodes.
duration: 15m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata:
      name: policy
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: checker
      namespace: policy
    spec:
      selector:
        matchLabels: {app: checker}
      template:
        metadata:
          labels: {app: checker}
          annotations: {container.ksim.dev/checker: "ports=8443 paths=/check"}
        spec:
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference:
                    matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-1]}]
          containers:
            - name: checker
              image: checker:1
              ports: [{containerPort: 8443}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: checker
      namespace: policy
    spec:
      selector: {app: checker}
      ports: [{port: 443, targetPort: 8443}]
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: shop
    spec:
      replicas: 2
      selector:
        matchLabels: {app: shop}
      template:
        metadata:
          labels: {app: shop}
        spec:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector:
                matchLabels: {app: shop}
          containers:
            - name: shop
              image: nginx

files:
  admin:
    webhook.yaml: |
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      metadata:
        name: checker
      webhooks:
        - name: pods.checker.example.com
          failurePolicy: Fail
          sideEffects: None
          admissionReviewVersions: [v1]
          clientConfig:
            service: {namespace: policy, name: checker, path: /check}
          rules:
            - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}
    exclude.yaml: |
      webhooks:
        - name: pods.checker.example.com
          namespaceSelector:
            matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [policy, kube-system]}]

steps:
  - name: the webhook is registered for all new pods
    at: 10s
    run: kubectl apply -f webhook.yaml
  - name: worker-1 loses power
    at: 30s
    run: fault crash worker-1
  - name: the events show why no pod is replaced
    at: 7m30s
    run: kubectl describe replicaset -n policy | grep -m 1 "Error creating"
    output: 'failed calling webhook "pods.checker.example.com".*connection refused'
  - name: the webhook's own namespace is excluded
    at: 8m
    run: kubectl patch validatingwebhookconfiguration checker --patch-file exclude.yaml

expect:
  - name: no pod is replaced, not even the webhook's own
    always: podsOf("policy/checker").on("worker-2").size() == 0 && podsOf("shop").ready().size() == 1
    between: [2m, 8m]
  - name: the webhook returns once its namespace is excluded
    eventually: podsOf("policy/checker").on("worker-2").ready().size() == 1
    between: [8m, 12m]
  - name: then the shop gets its second pod
    eventually: podsOf("shop").on("worker-2").ready().size() == 2
    between: [8m, 15m]

questions:
  - before: worker-1 loses power
    ask: >-
      worker-1 runs the webhook's only pod and one of the shop's two, and loses power. Which of them has been replaced
      seven minutes later?
    choices: [both, only the webhook's pod, only the shop's pod, neither]
    answer: 4
    shown: no pod is replaced, not even the webhook's own
    at: 7m
    holds:
      - podsOf("policy/checker").on("worker-2").size() == 1 && podsOf("shop").on("worker-2").size() == 2
      - podsOf("policy/checker").on("worker-2").size() == 1 && podsOf("shop").on("worker-2").size() == 1
      - podsOf("policy/checker").on("worker-2").size() == 0 && podsOf("shop").on("worker-2").size() == 2
      - podsOf("policy/checker").on("worker-2").size() == 0 && podsOf("shop").on("worker-2").size() == 1
    because: |
      The API server must call the webhook for each new pod, including the webhook's own. It gets no response, so it
      rejects the pod.
