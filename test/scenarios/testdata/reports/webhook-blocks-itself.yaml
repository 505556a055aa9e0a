# Report 38 of docs/trials/reports.md: https://github.com/kubernetes-sigs/kubebuilder/issues/3052
ksim: 1
name: webhook-blocks-itself
title: A webhook for all pods prevents its own pod from being created
# The reported message shows that the API server had this flag. Without it, the connection is refused instead.
cluster: {kubernetes: v1.25, controlPlanes: 1, workers: 1, flags: {kube-apiserver: {enable-aggregator-routing: true}}}
duration: 2m
files:
  admin:
    /root/hook.yaml: |
      apiVersion: admissionregistration.k8s.io/v1
      kind: MutatingWebhookConfiguration
      metadata: {name: pods}
      webhooks:
        - name: mpod.example.com
          admissionReviewVersions: [v1]
          sideEffects: None
          clientConfig: {service: {namespace: default, name: hook, path: /mutate}}
          rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
steps:
  - at: 1s
    run: |
      kubectl create deployment hook --image=example.com/hook --port=9443
      kubectl expose deployment hook --port=443 --target-port=9443
      kubectl rollout status deployment hook; kubectl apply -f /root/hook.yaml
  - {at: 20s, run: kubectl scale deployment hook --replicas=0}
  - {at: 45s, run: kubectl scale deployment hook --replicas=1}
  - at: 1m10s
    run: kubectl describe replicaset
    output: 'FailedCreate .*Error creating: Internal error occurred: failed calling webhook "mpod.example.com": .*Post "https://hook.default.svc:443/mutate\?timeout=10s": no endpoints available'
expect:
  - {name: there is no pod, always: 'podsOf("hook").size() == 0', between: [44s, 2m]}
