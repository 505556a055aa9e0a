# Manifests that need their own webhook are applied again until it answers.
ksim: 1
name: webhook-of-the-manifests
duration: 1s
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: hook, labels: {app: hook}}, spec: {containers: [{name: c, image: hook}]}}
    ---
    {apiVersion: v1, kind: Service, metadata: {name: hook}, spec: {selector: {app: hook}, ports: [{port: 443}]}}
    ---
    apiVersion: admissionregistration.k8s.io/v1
    kind: MutatingWebhookConfiguration
    metadata: {name: hook}
    webhooks:
      - name: maps.example.com
        sideEffects: None
        admissionReviewVersions: [v1]
        clientConfig: {service: {namespace: default, name: hook}}
        rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  - |
    {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
expect:
  - {name: the ConfigMap is there, always: 'configmaps.exists(c, c.metadata.name == "settings")'}
