cluster:
  topology: stacked
  controlPlanes: [{name: cp-a, zone: a}, {name: cp-b, zone: b}, {name: cp-c, zone: c}]
  workers: 3
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}
