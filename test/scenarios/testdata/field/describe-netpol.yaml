ksim: 1
name: describe-netpol
title: kubectl describes a NetworkPolicy in a form of its own
cluster: {kubernetes: v1.36, topology: single, workers: 1}
manifests:
  - |
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: web}
    spec:
      podSelector: {matchLabels: {app: web}}
      policyTypes: [Ingress, Egress]
      ingress: [{from: [{podSelector: {matchLabels: {a: b}}}], ports: [{port: 80}]}]
steps:
  - at: 5s
    run: kubectl describe netpol web
    output: "(?s)PodSelector: +app=web\n +Allowing ingress traffic:\n +To Port: 80/TCP\n +From:\n +PodSelector: a=b\n.*<none> \\(Selected pods are isolated for egress connectivity\\)\n +Policy Types: Ingress, Egress"
duration: 10s
