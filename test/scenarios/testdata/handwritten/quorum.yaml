ksim: 1
name: quorum
duration: 14m
cluster: {topology: stacked, workers: 3}
manifests: [dep.yaml]
traffic:
  - {name: w, api: write, every: 1s}
steps:
  - {name: lost, at: 1m, run: fault crash etcd/followers}
  - {name: write fails, at: 1m30s, run: "kubectl create configmap a --from-literal=x=y", exit: any}
  - {name: back, at: 6m, run: fault start role/control-plane}
expect:
  - {name: no quorum, always: '!etcd.quorum', between: [1m3s, 6m]}
  - {name: leaders exit, always: 'leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0', between: [1m20s, 6m]}
  - {name: containers run, always: 'machines["worker-1"].containers.filter(c, c.running && c.pod.startsWith("dep-")).size() + machines["worker-2"].containers.filter(c, c.running && c.pod.startsWith("dep-")).size() + machines["worker-3"].containers.filter(c, c.running && c.pod.startsWith("dep-")).size() == 3'}
  - {name: no evictions, never: 'pods.terminating().size() > 0'}
  - {name: never NotReady workers, never: '["worker-1","worker-2","worker-3"].exists(n, nodes[n].ready != "True")'}
  - {name: back, eventually: 'etcd.quorum && t > duration("5m")', between: [6m, 6m40s]}
  - {name: kcm, eventually: 't > duration("6m") && leaders("kube-controller-manager").size() == 1', between: [6m10s, 8m]}
