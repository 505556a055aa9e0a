ksim: 1
name: kubelet-12b-drain
title: A drain lasts as long as its slowest pod needs to end
# Recorded: the replacements run 0.6 s after the beginning; a pod that ignores SIGTERM is killed after its grace of 10 s and gone
# after 10.98 s; two that take 20 s of their 60 are gone after 21.0 s, and the drain returns after 21.1 s.
duration: 2m
cluster: {topology: single, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}, annotations: {container.ksim.dev/c: stops=20s}}
        spec:
          terminationGracePeriodSeconds: 60
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-1]}]}
          containers: [{name: c, image: "registry.local/app:1"}]
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: ign}
    spec:
      replicas: 1
      selector: {matchLabels: {app: ign}}
      template:
        metadata: {labels: {app: ign}, annotations: {container.ksim.dev/c: stops=never}}
        spec:
          terminationGracePeriodSeconds: 10
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-1]}]}
          containers: [{name: c, image: "registry.local/app:1"}]
steps:
  - name: drain
    at: 1m
    run: kubectl drain worker-1 --ignore-daemonsets
    output: ^pod/ign-\w+-\w+ evicted\npod/web-\w+-\w+ evicted\npod/web-\w+-\w+ evicted\nnode/worker-1 drained$
  - {name: back to work, after: 0s, run: kubectl uncordon worker-1}
expect:
  - {name: all stand on one node, at: 59s, that: 'podsOf("web").on("worker-1").size() == 2 && podsOf("ign").on("worker-1").size() == 1'}
  - name: the others run before the old ones end
    eventually: 'podsOf("web").ready().size() == 4 && podsOf("ign").ready().size() == 2'
    between: [1m300ms, 1m1s]
  - {name: killed at the end of its grace, eventually: 't > duration("1m2s") && podsOf("ign").size() == 1', between: [1m10s050ms, 1m11s300ms]}
  - {name: ended by themselves, eventually: 't > duration("1m2s") && podsOf("web").size() == 2', between: [1m20s050ms, 1m21s300ms]}
  - {name: then the drain is over, eventually: 't > duration("1m2s") && !has(nodes["worker-1"].spec.unschedulable)', between: [1m20s050ms, 1m22s300ms]}
