# Source: client-go counts an Event before its spam filter runs (tools/record/events_cache.go, EventCorrelate).
ksim: 1
name: suppressed-events-are-counted
title: The count of an Event includes the repeats that the rate limit has suppressed
cluster: {workers: 1}
duration: 23m
steps:
  - run: >-
      kubectl run p --image nginx
      --overrides '{"spec": {"containers": [{"name": "p", "image": "nginx", "readinessProbe": {"tcpSocket": {"port": 81}}}]}}'
  - {at: 22m, run: kubectl describe pod p, output: 'Unhealthy .*\(x1\d\d over'}
