ksim: 1
name: 16-apiserver-start-without-quorum
title: An API server starts while etcd has no quorum
# Recorded: with one of three members alive it exits 255 after 64.9 s, with none 1 after 21.1 s.
duration: 12m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 0}
steps:
  - {name: one member is left, at: 30s, run: fault crash etcd-2 etcd-3}
  - {name: the API server is killed, at: 40s, run: fault kill kube-apiserver@cp-1}
  - {name: the last member dies, at: 3m, run: fault crash etcd-1}
  - {name: all are back, at: 5m, run: fault start role/etcd}
expect:
  - name: its successor waits a minute for the Services (64.9)
    always: '"kube-apiserver" in machines["cp-1"].processes'
    between: [42s, 1m40s]
  - {name: and ends, eventually: 't > duration("42s") && !("kube-apiserver" in machines["cp-1"].processes)', between: [1m40s, 1m46s]}
  - {name: never ready, never: 'api.ready["cp-1"] && t > duration("45s") && t < duration("5m")'}
  - {name: "the kubelet goes on trying, 10, 20, 40 and 80 s after the exits, and half as much more", eventually: 't > duration("5m") && api.ready["cp-1"]', between: [5m53s, 6m45s]}
  - name: what ended it last is told
    finally: >-
      pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" &&
      p.status.containerStatuses[0].lastState.terminated.exitCode in [1, 255])
