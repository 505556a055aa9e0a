# etcd/leader once meant every machine that a fault had hit by that name, even after the fault had ended in another way.
# A later "fault lose-disk etcd/leader" then hit those machines, too.
# also: fault=crash end=start target=role/control-plane
# also: fault=slow-link more=worker-1 length=2s target=worker-1
ksim: 1
name: moving-target-forgets
params: {fault: isolate, more: "", length: "", end: heal, target: ""}
duration: 5m
cluster: {topology: stacked, controlPlanes: 3, workers: 1}
steps:
  - {name: the leader has a fault, at: 30s, run: "fault ${fault} etcd/leader ${more} ${length}"}
  - {name: whoever leads now steps down, at: 40s, run: fault pause etcd@etcd/leader --for 10s}
  - {name: the fault ends, at: 1m, run: "fault ${end} ${target}"}
  - {name: the new leader loses power, at: 3m, run: fault crash etcd/leader}
  - {name: and its disk, at: 3m10s, run: fault lose-disk etcd/leader}
expect:
  - {name: etcd keeps its quorum, always: etcd.quorum, between: [3m20s, 5m]}
