ksim: 1
name: kubelet-11-admission
title: What a kubelet refuses
# Recorded: within 0.04 s Failed, without container statuses, and with these reasons; an extended resource that the node does
# not know is admitted.
duration: 1m
cluster: {topology: single, workers: 2}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: cpu}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", resources: {requests: {cpu: "64"}}}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: memory}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", resources: {requests: {memory: 900Gi}}}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: affinity}
      spec: {nodeName: worker-1, nodeSelector: {disk: none}, containers: [{name: c, image: "app:1"}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: port1}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", ports: [{containerPort: 80, hostPort: 8080}]}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: port2}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", ports: [{containerPort: 80, hostPort: 8080}]}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: windows}
      spec: {nodeName: worker-1, os: {name: windows}, containers: [{name: c, image: "app:1"}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: extended}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", resources: {requests: {example.com/x: 1}, limits: {example.com/x: 1}}}]}
steps:
  - {name: pods that do not fit, at: 20s, run: kubectl apply -f pods.yaml}
expect:
  - name: cpu
    at: 21s
    that: 'pods.exists(p, p.metadata.name == "cpu" && p.status.phase == "Failed" && p.status.reason == "OutOfcpu" && p.status.message.startsWith("Pod was rejected: Node didn''t have enough resource: cpu, requested: 64000, used: "))'
  - {name: memory, at: 21s, that: 'pods.exists(p, p.metadata.name == "memory" && p.status.reason == "OutOfmemory" && !has(p.status.containerStatuses))'}
  - {name: affinity, at: 21s, that: 'pods.exists(p, p.metadata.name == "affinity" && p.status.reason == "NodeAffinity")'}
  - {name: ports, at: 21s, that: 'pods.exists(p, p.metadata.name == "port2" && p.status.reason == "NodePorts") && pods.exists(p, p.metadata.name == "port1" && p.status.phase != "Failed")'}
  - {name: the operating system, at: 21s, that: 'pods.exists(p, p.metadata.name == "windows" && p.status.reason == "PodOSNotSupported")'}
  - {name: an unknown resource, at: 25s, that: 'pods.ready().exists(p, p.metadata.name == "extended")'}
