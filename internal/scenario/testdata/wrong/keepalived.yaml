ksim: 1
name: keepalived
cluster:
  controlPlanes: 3
  loadBalancer: {kind: keepalived, count: 2, balance: true, script: {interval: 0s, fall: 0, weight: 300}}
