# In v1.38, a field whose feature is newly on is stored, and a new flag of kubectl is named as not modelled.
ksim: 1
name: newest-release
cluster: {kubernetes: v1.38, topology: single, workers: 1, addons: true}
files:
  admin:
    pod.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: web}
      spec: {containers: [{name: c, image: nginx, lifecycle: {stopSignal: SIGUSR1}}], os: {name: linux}}
steps:
  - {at: 5s, run: kubectl get nodes, output: v1.38.0}
  - {after: 1s, run: kubectl apply -f pod.yaml, output: pod/web created}
  - {after: 1s, run: kubectl get pod web -o yaml, output: 'stopSignal: SIGUSR1'}
  - {after: 1s, run: kubectl wait pod web --for=condition=Ready}
  - {after: 1s, run: kubectl explain pods --max-depth=1, exit: 1, output: --max-depth of kubectl explain is not modelled}
  - {after: 1s, run: kubectl-1.36 explain pods --max-depth=1, exit: 1, output: 'unknown flag: --max-depth'}
duration: 1m
