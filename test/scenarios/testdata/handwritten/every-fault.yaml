ksim: 1
name: faults
duration: 25m
cluster: {topology: stacked, controlPlanes: 3, workers: 4, zones: [a, b, c]}
manifests: [dep.yaml]
steps:
  - {name: f1, at: 10s, run: fault crash zone/a}
  - {name: f2, at: 40s, run: fault start zone/a}
  - {name: f3, at: 3m, run: fault reboot worker-2 --for 20s}
  - {name: f4, at: 4m, run: fault kill kubelet@worker-1}
  - {name: f5, at: 4m10s, run: fault kill containerd@worker-1}
  - {name: f6, at: 4m20s, run: fault kill kube-proxy@worker-1}
  - {name: f7, at: 4m30s, run: fault kill etcd@etcd/leader}
  - {name: f8, at: 5m, run: fault kill kube-controller-manager@holder/kube-controller-manager}
  - {name: f9, at: 6m, run: "fault pause kube-scheduler@cp-1 --for 20s"}
  - {name: f10, at: 6m30s, run: fault pause worker-3 --for 10s}
  - {name: f11, at: 7m, run: fault isolate worker-1}
  - {name: f12, at: 7m30s, run: fault heal worker-1}
  - {name: f13, at: 8m, run: "fault partition worker-1,worker-2 cp-1,cp-2"}
  - {name: f14, at: 8m20s, run: fault heal}
  - {name: f15, at: 9m, run: "fault partition worker-1 cp-1 --one-way"}
  - {name: f16, at: 9m20s, run: "fault heal worker-1"}
  - {name: f17, at: 9m30s, run: "fault partition worker-1 lb-1 --reject"}
  - {name: f18, at: 10m, run: fault heal}
  - {name: f19, at: 10m30s, run: fault slow-link worker-1 cp-1 200ms --jitter 50ms}
  - {name: f20, at: 11m, run: fault drop-link worker-1 cp-2 20%}
  - {name: f21, at: 11m30s, run: fault heal}
  - {name: f22, at: 12m, run: fault slow-disk etcd/followers 500ms}
  - {name: f23, at: 12m30s, run: fault heal}
  - {name: f24, at: 13m, run: fault full-disk worker-4}
  - {name: f25, at: 13m30s, run: fault heal worker-4}
  - {name: f26, at: 14m, run: fault skew-clock role/worker 30s}
  - {name: f27, at: 14m30s, run: fault heal}
  - {name: f28, at: 15m, run: fault kill haproxy@lb-1}
  - {name: f29, at: 16m, run: "fault kill kubelet@role/worker"}
  - {name: f30, at: 17m, run: "fault kill kube-apiserver@role/control-plane"}
  - {name: f31, at: 19m, run: "fault crash role/etcd", exit: any}
  - {name: f32, at: 20m, run: "fault start role/control-plane"}
expect:
  - {name: quorum, finally: etcd.quorum}
  - {name: all ready, finally: 'nodes.all(n, nodes[n].ready == "True")'}
  - {name: no eviction, never: pods.terminating().size() > 0}
