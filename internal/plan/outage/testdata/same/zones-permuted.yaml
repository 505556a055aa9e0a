cluster:
  topology: stacked
  controlPlanes: [{name: cp-1, zone: c}, {name: cp-2, zone: a}, {name: cp-3, zone: b}]
  workers: 3
  zones: [c, a, b]
  loadBalancer: {count: 2, zones: [c, a]}
