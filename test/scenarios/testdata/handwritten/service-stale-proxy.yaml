ksim: 1
name: service-stale-proxy
title: Rules stay in the kernel when kube-proxy is gone, and grow stale
duration: 6m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata:
          labels: {app: web}
          annotations: {container.ksim.dev/c: ""}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
          containers: [{name: c, image: "nginx:1", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic:
  - {name: web, service: web, every: 100ms, timeout: 5s, from: worker-3}
  - {name: other, service: web, every: 100ms, timeout: 5s, from: worker-2}
steps:
  - {name: kube-proxy is stopped, at: 30s, run: fault pause kube-proxy@worker-3 --for 3m}
  - {name: the pods are replaced, at: 1m, run: kubectl delete pod -l app=web --wait=false}
  - {name: the client's machine restarts, at: 4m30s, run: fault crash worker-3; fault start worker-3}
expect:
  - {name: without kube-proxy all is well, always: 'traffic["web"].failed == 0', between: [30s, 1m]}
  - {name: its rules lead to addresses that are gone, always: '!traffic["web"].up', between: [1m5s, 3m30s]}
  - {name: those of others do not, at: 4m, that: 'traffic["other"].failed < 20'}
  - {name: it goes on, always: 'traffic["web"].up', between: [3m32s, 4m30s]}
  - {name: after the boot it works as soon as rules are written, finally: 'traffic["web"].up && traffic["web"].failed < 1700'}
