ksim: 1
name: first-etcd-server-down
title: The first server named in --etcd-servers is off; from v1.13 to v1.15 an API server knows no other
params: {release: v1.14, ready: "false"}
# also: release=v1.13
# also: release=v1.12 ready=true
# also: release=v1.16 ready=true
cluster: {kubernetes: "${release}", topology: external, etcd: 3, controlPlanes: 1, workers: 1}
duration: 10m
steps:
  - {at: 30s, run: fault crash etcd-1}
  - {at: 2m, run: fault kill kube-apiserver@cp-1}
  - {at: 6m, run: fault start etcd-1}
expect:
  - name: it starts only where it may ask another server
    always: api.ready["cp-1"] == ${ready}
    between: [3m, 6m]
  - name: it starts when the first is back
    finally: api.ready["cp-1"]
