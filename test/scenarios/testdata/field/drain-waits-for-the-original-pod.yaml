# Up to v1.34, a drain does not read a pod again before it retries the eviction, so it does not wait for a new pod of the same name.
ksim: 1
name: drain-waits-for-the-original-pod
duration: 1m
cluster: {kubernetes: v1.34, controlPlanes: 1, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}, annotations: {container.ksim.dev/db: stops=never}}
        spec: {terminationGracePeriodSeconds: 120, containers: [{name: db, image: nginx}]}
steps:
  - {at: 0s, run: kubectl create pdb db --selector app=db --min-available 1}
  - at: 5s
    run: |
      (sleep 1; kubectl delete pod db-0 --force; kubectl delete pdb db) &
      kubectl drain $(kubectl get pod db-0 -o jsonpath={.spec.nodeName}) --timeout 30s
