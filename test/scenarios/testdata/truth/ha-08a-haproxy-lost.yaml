ksim: 1
name: ha-08a-haproxy-lost
title: The balancer is gone for a minute, and every node with it
# Recorded: all workers Unknown after 44.5 to 49.5 s; no NoExecute stays, for all are gone; leases 0.2 to 6.8 s after the
# return, Ready after 13 to 27 s. Nobody is evicted.
duration: 5m
cluster: {topology: stacked, install: systemd, controlPlanes: 3, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
steps:
  - {name: no balancer, at: 1m, on: lb-1, run: "fault kill haproxy@lb-1 && systemctl stop haproxy"}
  - {name: it is back, at: 2m, on: lb-1, run: systemctl start haproxy}
expect:
  - {name: all workers are Unknown, eventually: 'nodes.all(n, nodes[n].ready == "Unknown")', between: [99s600ms, 115s200ms]}
  - {name: and left alone, at: 1m58s, that: 'nodes.all(n, !nodes[n].spec.taints.exists(t, t.effect == "NoExecute"))'}
  - {name: with pods that run and are not ready, at: 1m58s, that: 'podsOf("web").ready().size() == 0 && podsOf("web").running().size() == 8'}
  - {name: Ready again, eventually: 't > duration("2m") && nodes.all(n, nodes[n].ready == "True")', between: [2m, 3m11s]}
  - {name: nobody is evicted, never: 'pods.terminating().size() > 0'}
  - {name: all serve again, finally: 'podsOf("web").ready().size() == 8'}
