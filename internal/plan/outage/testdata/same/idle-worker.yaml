cluster:
  topology: stacked
  controlPlanes: 3
  workers:
    - {name: worker-1, zone: a}
    - {name: worker-2, zone: b}
    - {name: worker-3, zone: c}
    - {name: idle, zone: a, taints: [{key: idle, effect: NoSchedule}]}
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}
