cluster:
  topology: stacked
  controlPlanes: [{name: n-1, zone: a}, {name: n-2, zone: b}, {name: n-3, zone: c}]
  workers: 3
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}
