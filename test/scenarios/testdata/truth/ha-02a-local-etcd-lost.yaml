ksim: 1
name: ha-02a-local-etcd-lost
title: An API server whose own etcd is dead
# Recorded: DOWN at the balancer after 6.7 s (to 12.3), a third of the requests hangs until then; the controller manager beside
# it exits after 11.8 s, the scheduler after 16.3 s, others take over after 17.4 and 16.9 s; the API server is killed after
# 105.1 s, its successor ends after 20.3 s; etcd back after 150 s, API server ready 29.7 s later, at its next start.
duration: 8m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 500ms}
  - {name: reads, api: read, every: 500ms}
steps:
  - {name: cp-2 is not to lead etcd, at: 5s, run: fault pause etcd@cp-2 --for 3s}
  - name: but to hold both locks
    at: 15s
    run: >-
      fault pause kube-controller-manager@cp-1 kube-controller-manager@cp-3 kube-scheduler@cp-1 kube-scheduler@cp-3
      --for 40s
  - {name: its member of etcd is killed for good, at: 1m30s, on: cp-2, run: "fault kill etcd@cp-2 && mv /etc/kubernetes/manifests/etcd.yaml /root/"}
  - {name: the member is back, at: 4m, on: cp-2, run: mv /root/etcd.yaml /etc/kubernetes/manifests/}
expect:
  - {name: so it is, at: 1m29s, that: 'etcd.leader != "cp-2" && holder("kube-controller-manager") == "cp-2" && holder("kube-scheduler") == "cp-2"'}
  - {name: etcd keeps its leader, always: 'etcd.quorum && etcd.leader != "" && etcd.leader != "cp-2"', between: [1m29s, 4m]}
  - {name: its readiness notices (after 2 to 4 s), eventually: '!api.ready["cp-2"] && t > duration("1m30s")', between: [1m32s, 1m34s500ms]}
  - {name: the others stay ready, always: 'api.ready["cp-1"] && api.ready["cp-3"]', between: [1m, 8m]}
  - name: the controller manager there gives up (11.8)
    eventually: '!("kube-controller-manager" in machines["cp-2"].processes) && t > duration("1m30s")'
    between: [1m40s, 1m42s100ms]
  - name: the scheduler, too (16.3)
    eventually: '!("kube-scheduler" in machines["cp-2"].processes) && t > duration("1m30s")'
    between: [1m45s, 1m47s200ms]
  - name: another controller manager (17.4)
    eventually: 'holder("kube-controller-manager") != "cp-2" && t > duration("1m30s")'
    between: [1m43s, 1m51s]
  - {name: another scheduler (16.9), eventually: 'holder("kube-scheduler") != "cp-2" && t > duration("1m30s")', between: [1m43s, 1m51s]}
  - name: the API server is killed by its liveness (105.1), for it cannot finish in 30 s
    eventually: '!("kube-apiserver" in machines["cp-2"].processes) && t > duration("1m30s")'
    between: [3m10s, 3m24s]
  - {name: no request fails any more once it is DOWN, always: 'traffic["writes"].up && traffic["reads"].up', between: [1m44s, 8m]}
  - name: until then a third of 2 requests a second hangs
    finally: >-
      [traffic["writes"], traffic["reads"]].all(p,
      p.failed >= 3 && p.failed <= 14)
  - {name: in the end it is back, finally: 'api.ready["cp-2"] && etcd.members["cp-2"].up'}
