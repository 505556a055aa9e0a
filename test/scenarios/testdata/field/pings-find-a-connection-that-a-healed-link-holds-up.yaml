# A message that was sent over a slow link still blocks its connection after the repair. The HTTP/2 health check replaces that connection.
ksim: 1
name: pings-find-a-connection-that-a-healed-link-holds-up
cluster: {controlPlanes: 1, workers: 1}
duration: 3m
steps:
  - {at: 10s, run: fault slow-link worker-1 cp-1 10m; kubectl run web --image nginx}
  - {at: 11s, run: fault heal}
expect:
  - {name: the pod starts, finally: 'pods.ready().exists(p, p.metadata.name == "web")'}
