ksim: 1
name: lbtest
duration: 8m
params: {check: /healthz}
cluster:
  topology: stacked
  workers: 2
  loadBalancer: {check: "${check}", inter: 2s, fall: 3, rise: 2, timeout: 1h}
traffic:
  - {name: w, api: write, every: 500ms}
  - {name: r, api: read, every: 500ms}
steps:
  - {name: local etcd gone, at: 1m, run: "fault pause etcd@cp-1 --for 90s"}
  - {name: isolate cp-2, at: 5m, run: fault isolate cp-2}
  - {name: heal, at: 6m, run: fault heal cp-2}
expect:
  - {name: not ready, eventually: '!api.ready["cp-1"]', between: [1m, 1m10s]}
  - {name: fine at end, finally: 'traffic["w"].up && traffic["r"].up && api.ready.all(m, api.ready[m])'}
  - {name: one leader, never: 'leaders("kube-controller-manager").size() > 1'}
  - {name: etcd, finally: 'etcd.members.all(m, etcd.members[m].up) && etcd.quorum'}
  - {name: "kubelets whose connection lives on cp-1 come back", finally: 'nodes["worker-1"].ready == "True" && nodes["worker-2"].ready == "True"'}
