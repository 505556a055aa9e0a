ksim: 2
name: Bad Name
tittle: x
level: novice
claims: [C1, C02]
duration: -5m
cluster:
  kubernetes: v1.99
  install: kubadm
  topology: single
  controlPlanes: 3
  workers: many
  zones: [a, a, ""]
  loadBalancer: {check: /health, fall: 0}
  network: {latency: fast, loss: 150%}
  flags:
    kube-controler-manager: {node-monitor-grace-period: 40s}
seed: -1
