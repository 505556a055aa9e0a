ksim: 1
name: ha-11d-power-loss-all-roles
title: The machine that leads everything loses power
# Recorded: new leader of etcd after 1.2 s, locks taken after 14.5 and 18.5 s, DOWN after 11.7 s; until then a third of new
# connections takes 5 s more and succeeds. Writes that reached the others during the election fail, no read does; 1.3 and
# 1.8 s without a success. Kubelets connected to it notice after 44 to 45 s, just in time.
duration: 4m30s
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 200ms}
  - {name: reads, api: read, every: 200ms}
steps:
  - name: etcd's leader is to hold both locks
    at: 20s
    run: fault pause kube-controller-manager@etcd/followers kube-scheduler@etcd/followers --for 40s
  - {name: it loses power, at: 1m30s, run: fault crash etcd/leader}
  - {name: it boots, at: 3m, run: fault start role/control-plane, exit: any}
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
  - name: of 5 writes a second those are lost that reached a member during the election; a third met silence
    finally: traffic["writes"].failed >= 2 && traffic["writes"].failed <= 10
  - {name: what was read is only late, finally: 'traffic["reads"].failed == 0'}
  - name: new requests succeed as soon as etcd has a leader, if they do not meet silence first
    finally: >-
      [traffic["writes"], traffic["reads"]].all(p,
      p.longestOutage > duration("1s") && p.longestOutage < duration("2.5s"))
  - {name: all are back, finally: 'api.ready.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up) && nodes.all(n, nodes[n].ready == "True")'}
  - name: no worker is suspected
    never: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, nodes[n].ready != "True")'
