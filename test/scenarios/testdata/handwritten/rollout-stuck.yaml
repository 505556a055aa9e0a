ksim: 1
name: rollout-stuck
title: A typing error in an image stops a rollout half way, users notice nothing, and an undo ends it
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.14.2"}]}
steps:
  - at: 10s
    run: |
      kubectl set image deployment/web web=nginx:1.161
      kubectl rollout status deployment/web --timeout=30s
    exit: 1
    output: '2 out of 4 new replicas have been updated...\n.*error: timed out waiting for the condition'
  - run: kubectl get pods | grep -c -e ErrImagePull -e ImagePullBackOff
    output: ^2$
  - run: kubectl rollout undo deployment/web && kubectl rollout status deployment/web
    output: successfully rolled out
expect:
  - name: three of four serve all the time
    always: podsOf("web").ready().size() >= 3
