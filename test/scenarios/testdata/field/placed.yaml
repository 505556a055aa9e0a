ksim: 1
name: placed
title: Machines of every role stand where the file says; lists and topologies are parameters
params:
  topology: {controlPlanes: [{name: master-a, zone: a}, {name: master-b, zone: b}], etcd: [{name: store-b, zone: b}], loadBalancer: {zones: [b]}, workers: 1, zones: [a, b]}
  lost: [store-b, lb-1, master-b]
# also: topology={controlPlanes:2,workers:3,zones:[b,a],loadBalancer:{zones:[a]}} lost=[cp-1,worker-1,worker-3]
cluster: "${topology}"
manifests:
  - "{apiVersion: v1, kind: ConfigMap, metadata: {name: lost}, data: {count: '${lost}'}}"
steps:
  - {name: the zone is lost, at: 10s, run: fault crash zone/b}
expect:
  - {name: all of it, finally: 'machines.filter(m, !machines[m].up).size() == ${lost}.size() && ${lost}.all(m, machines[m].zone == "b" && !machines[m].up)'}
