cluster:
  topology: stacked
  controlPlanes: [{name: m-1, zone: a}, {name: m-2, zone: b}, {name: m-3, zone: c}]
  workers: 3
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}
