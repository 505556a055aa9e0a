apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Node, metadata: {name: a}, status: {capacity: {cpu: "2", memory: 4Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.36.0}}}
  - {apiVersion: v1, kind: Node, metadata: {name: b}, status: {capacity: {cpu: "2", memory: 4Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.36.0}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: hook, namespace: default, labels: {app: hook}}
    spec: {nodeName: a, containers: [{name: c, image: hook, ports: [{containerPort: 8443}]}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: hook, namespace: default}
    spec: {clusterIP: 172.20.0.9, selector: {app: hook}, ports: [{port: 443, targetPort: 8443}]}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: hook, resourceVersion: "7"}
    webhooks:
      - name: pods.example.com
        sideEffects: None
        admissionReviewVersions: [v1]
        clientConfig: {service: {namespace: default, name: hook}}
        rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
      - name: elsewhere.example.com
        sideEffects: None
        admissionReviewVersions: [v1]
        clientConfig: {service: {namespace: default, name: unknown}}
        rules: [{operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}]
