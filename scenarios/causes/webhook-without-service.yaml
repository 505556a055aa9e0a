ksim: 1
cause: webhook-without-service
title: An admission webhook was left behind when its server was uninstalled
topics: [services, control-plane]
level: intermediate
complaint: changes-fail
touches: [app, admission]
vary: {product: [policy-agent, config-guard, compliance]}
steps:
  - name: a policy engine is removed by deleting its namespace
    run: |
      kubectl create -f - <<END
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      metadata: {name: ${product}}
      webhooks:
        - name: validate.${product}.example.com
          admissionReviewVersions: [v1]
          sideEffects: None
          clientConfig: {service: {namespace: ${product}, name: webhook, path: /validate}}
          namespaceSelector:
            matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]
          rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods, configmaps]}]
      END
evidence:
  - {run: 'kubectl -n ${namespace} create configmap test --dry-run=server', shows: failed calling webhook}
  - {run: kubectl get validatingwebhookconfigurations, shows: '^${product} '}
  - {run: 'kubectl get namespace ${product}', shows: 'namespaces "${product}" not found'}
hints:
  - Try to create a ConfigMap in ${namespace}, and read the whole error. Whom does the API server ask before it agrees?
  - Does the webhook's Service exist? What tells the API server to call it?
  - The webhook's server is gone for good. Delete the ValidatingWebhookConfiguration ${product}.
repair: |
  kubectl delete validatingwebhookconfiguration ${product}
explanation: |
  The API server calls admission webhooks before it stores an object. With `failurePolicy: Fail`, the default, it
  rejects the request if the webhook cannot be reached. Webhook configurations belong to no namespace, so they survive
  when the namespace of their server is deleted. Running pods are not affected, but none of them can be replaced.
