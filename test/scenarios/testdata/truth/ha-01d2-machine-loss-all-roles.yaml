ksim: 1
name: ha-01d2-machine-loss-all-roles
title: The machine that leads everything loses its control plane
# Recorded: new leader of etcd after 1.06 s (elections 1.02 to 1.85; 100 others 0.87 to 1.72). Of 5 writes a second 5 to 10
# fail after 7 s, no read fails; the longest time without a success is 1.2 to 2.2 s. The lock of the controller manager is
# taken after 15.6 s (14.4 to 17.2), the scheduler's after 20.6 s (15.1 to 20.6). Back after 50 s, the API server is ready
# 3.5 s after its start (2.8 to 4.8). Nothing moves back.
duration: 3m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 200ms}
  - {name: reads, api: read, every: 200ms}
steps:
  - name: etcd's leader is to hold both locks
    at: 20s
    run: fault pause kube-controller-manager@etcd/followers kube-scheduler@etcd/followers --for 40s
  - name: its processes are killed, and stay away for 50 s
    at: 1m30s
    run: >-
      fault pause kubelet@etcd/leader --for 50s && fault kill kube-apiserver@etcd/leader
      kube-controller-manager@etcd/leader kube-scheduler@etcd/leader etcd@etcd/leader
expect:
  - name: it does
    at: 1m29s
    that: holder("kube-controller-manager") == etcd.leader && holder("kube-scheduler") == etcd.leader
  - name: etcd elects after 10 to 19 ticks without a heartbeat, the last of which came up to 0.1 s before
    eventually: 't > duration("90.1s") && etcd.leader != ""'
    between: [1m30s870ms, 1m31s950ms]
  # 15 s after a standby has seen the last renewal, which was up to 2 s before; each of the two looks every 2 to 4.4 s.
  - name: another controller manager
    eventually: 't > duration("90.1s") && leaders("kube-controller-manager").size() == 1'
    between: [1m43s, 1m51s]
  - name: another scheduler
    eventually: 't > duration("90.1s") && leaders("kube-scheduler").size() == 1'
    between: [1m43s, 1m51s]
  - {name: what was written during the election is lost, finally: 'traffic["writes"].failed >= 5 && traffic["writes"].failed <= 10'}
  - {name: what was read is only late, finally: 'traffic["reads"].failed == 0'}
  - name: requests succeed as soon as etcd has a leader
    finally: >-
      [traffic["writes"], traffic["reads"]].all(p,
      p.longestOutage > duration("1s") && p.longestOutage < duration("2.2s"))
  - {name: two API servers until it is back, always: 'api.ready.filter(m, api.ready[m]).size() == 2', between: [1m30s100ms, 2m20s]}
  - name: then three, 2.8 to 4.8 s after its kubelet has found the container dead, which it looks for every second
    eventually: 't > duration("140s") && api.ready.all(m, api.ready[m])'
    between: [2m22s800ms, 2m25s800ms]
  - {name: nothing moves back, always: 'etcd.leader != "" && leaders("kube-controller-manager").size() == 1 && leaders("kube-scheduler").size() == 1', between: [1m55s, 3m]}
  - name: no worker is suspected
    never: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, nodes[n].ready != "True")'
