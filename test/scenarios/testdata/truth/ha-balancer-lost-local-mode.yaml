ksim: 1
name: ha-balancer-lost-local-mode
title: The only balancer is gone for 400 s; since v1.33 every application pod is evicted
# Recorded: the masters' kubelets ask their own API server and stay Ready, which keeps each zone normal. The workers are
# Unknown 54.7 s after the loss, tainted NoExecute after 55.3 to 65.0 s, and all 9 pods marked for deletion after 355.2 to
# 365.1 s. Up to v1.32 the masters' kubelets ask the balancer, too: no node is left Ready, and evictions stop.
duration: 7m30s
cluster:
  topology: stacked
  controlPlanes: 3
  workers: 4
  zones: [a, b, c]
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 9
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
steps:
  - {name: no balancer, at: 30s, on: lb-1, run: "fault kill haproxy@lb-1 && systemctl stop haproxy"}
  - {name: it is back, at: 7m10s, on: lb-1, run: systemctl start haproxy}
expect:
  - name: the workers are Unknown 50 to 55.1 s after their last renewals, which were up to 10.4 s before
    eventually: '["worker-1", "worker-2", "worker-3", "worker-4"].all(n, nodes[n].ready == "Unknown")'
    between: [69s600ms, 85s200ms]
  - {name: the masters stay Ready, never: '["cp-1", "cp-2", "cp-3"].exists(n, nodes[n].ready != "True")'}
  - name: tainted at once, but one node of a zone each 10 s
    eventually: '["worker-1", "worker-2", "worker-3", "worker-4"].all(n, nodes[n].spec.taints.exists(t, t.effect == "NoExecute"))'
    between: [69s600ms, 95s500ms]
  - {name: nobody is marked before the tolerations of 300 s have run out, always: pods.terminating().size() == 0, between: [0s, 6m9s600ms]}
  - name: then all are
    eventually: 'pods.terminating().size() == 9'
    between: [6m9s600ms, 6m36s]
  - {name: and their successors find no node, at: 7m9s, that: 'podsOf("web").pending().size() == 9'}
