ksim: 1
name: ha-balancer-lost-old-mode
title: The only balancer is gone for 400 s; up to v1.32 hardly anybody is evicted
# Recorded with masters whose kubelets ask the balancer, as kubeadm installs them up to v1.32: all seven nodes are Unknown
# 44.8 s after the loss. With no node left Ready the evictions stop, and NoExecute is taken off again, except where it was
# written in the same pass: on two workers, whose 4 of 9 pods were marked for deletion.
duration: 7m30s
cluster:
  kubernetes: v1.32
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
  - name: all nodes are Unknown 50 to 55.1 s after their last renewals, which were up to 10.4 s before
    eventually: 'nodes.all(n, nodes[n].ready == "Unknown")'
    between: [69s600ms, 85s200ms]
  - name: at most the nodes tainted in the last pass stay so
    always: 'nodes.filter(n, nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() < 4'
    between: [86s, 7m]
  - name: so at least one worker keeps its pods
    always: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, pods.on(n).terminating().size() == 0)'
