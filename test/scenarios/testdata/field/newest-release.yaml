# In v1.38, fields and flags that ksim's libraries lack are named as not modelled.
ksim: 1
name: newest-release
cluster: {kubernetes: v1.38, topology: single, workers: 1, addons: true}
files:
  admin:
    pod.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: web}
      spec: {containers: [{name: c, image: nginx, securityContext: {cgroupOptions: {mountMode: Writable}}}]}
steps:
  - {at: 5s, run: kubectl get nodes, output: v1.38.0}
  - {after: 1s, run: kubectl apply -f pod.yaml, output: '(?s)cgroupOptions is not modelled: it came with v1.38.*pod/web created|pod/web created.*cgroupOptions is not modelled'}
  - {after: 1s, run: kubectl wait pod web --for=condition=Ready}
  - {after: 1s, run: kubectl explain pods --max-depth=1, exit: 1, output: --max-depth of kubectl explain is not modelled}
  - {after: 1s, run: kubectl-1.36 explain pods --max-depth=1, exit: 1, output: 'unknown flag: --max-depth'}
duration: 1m
