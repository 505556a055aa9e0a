ksim: 1
name: external-systemd
duration: 5m
cluster:
  kubernetes: v1.37
  topology: external
  install: systemd
  controlPlanes: 2
  etcd: 3
  workers: 2
  loadBalancer: {check: tcp}
steps:
  - {name: api killed, at: 30s, run: fault kill kube-apiserver@cp-1}
  - {name: etcd killed, at: 1m, run: fault kill etcd@etcd-1}
  - {name: haproxy, at: 2m, run: fault kill haproxy@lb-1}
  - {name: cp gone, at: 3m, run: fault crash cp-1}
  - {name: get, at: 4m, run: kubectl get nodes --no-headers, output: "worker-2 +Ready"}
expect:
  - {name: nodes, always: 'nodes.size() == 2'}
  - {name: one kcm, never: leaders("kube-controller-manager").size() > 1}
  - {name: kcm on the other, at: 4m, that: 'leaders("kube-controller-manager") == ["cp-2"] && holder("kube-controller-manager") == "cp-2"'}
  - {name: scheduler too, at: 4m, that: 'leaders("kube-scheduler") == ["cp-2"]'}
