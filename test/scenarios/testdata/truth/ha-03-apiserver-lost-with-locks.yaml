ksim: 1
name: ha-03-apiserver-lost-with-locks
title: The API server of those who hold the locks is killed
# Recorded: one write fails; DOWN after 5.3 s; the controller manager exits after 11.7 s, the scheduler after 11.2 s; the
# locks are taken after 17.0 and 15.5 s; the API server is back after 60 s.
duration: 3m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 200ms}
  - {name: reads, api: read, every: 200ms}
steps:
  - name: cp-2 is to hold both locks
    at: 15s
    run: >-
      fault pause kube-controller-manager@cp-1 kube-controller-manager@cp-3 kube-scheduler@cp-1 kube-scheduler@cp-3
      --for 40s
  - {name: its API server is killed for good, at: 1m30s, on: cp-2, run: "fault kill kube-apiserver@cp-2 && mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/"}
  - {name: back, at: 2m30s, on: cp-2, run: mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/}
expect:
  - {name: it does, at: 1m29s, that: 'holder("kube-controller-manager") == "cp-2" && holder("kube-scheduler") == "cp-2"'}
  - name: they ask their own API server alone, and give up (11.7)
    eventually: '!("kube-controller-manager" in machines["cp-2"].processes) && t > duration("1m30s")'
    between: [1m40s, 1m42s100ms]
  - name: refused, the scheduler does not wait to release (11.2)
    eventually: '!("kube-scheduler" in machines["cp-2"].processes) && t > duration("1m30s")'
    between: [1m40s, 1m42s200ms]
  - name: another controller manager (17.0)
    eventually: 'holder("kube-controller-manager") != "cp-2" && t > duration("1m30s")'
    between: [1m43s, 1m51s]
  - {name: another scheduler (15.5), eventually: 'holder("kube-scheduler") != "cp-2" && t > duration("1m30s")', between: [1m43s, 1m51s]}
  - {name: who is refused is sent on at once, finally: 'traffic["writes"].failed + traffic["reads"].failed <= 3 && traffic["writes"].longestOutage < duration("500ms")'}
  - {name: ready again, eventually: 't > duration("2m30s") && api.ready["cp-2"]', between: [2m32s800ms, 2m35s800ms]}
  - name: no worker is suspected
    never: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, nodes[n].ready != "True")'
