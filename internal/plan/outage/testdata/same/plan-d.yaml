cluster:
  topology: stacked
  controlPlanes: [{name: zeus, zone: a}, {name: hera, zone: b}, {name: ares, zone: c}]
  workers: 3
  zones: [a, b, c]
  loadBalancer: {count: 2, zones: [a, b]}
