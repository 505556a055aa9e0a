ksim: 1
name: ha-06b-one-machine-sigterm
title: The machine that leads everything is told to stop, all at once
# Recorded: etcd hands its lead over after 7.0 s, for it waits for the API server beside it; the scheduler exits after 5.0 s
# without having released; locks taken after 16.1 and 16.7 s; DOWN after 8.4 s; the API server, without its etcd, has to be
# killed after 30 s. To stop it before its etcd would have avoided that.
duration: 4m30s
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
traffic:
  - {name: writes, api: write, every: 500ms}
  - {name: reads, api: read, every: 500ms}
steps:
  # A member that is stopped hands its lead to the one that it has been connected with longest.
  - {name: cp-1's member restarts, at: 5s, on: cp-1, run: "mv /etc/kubernetes/manifests/etcd.yaml /root/ && sleep 12s && mv /root/etcd.yaml /etc/kubernetes/manifests/"}
  - {name: then cp-3's, at: 40s, on: cp-3, run: "mv /etc/kubernetes/manifests/etcd.yaml /root/ && sleep 12s && mv /root/etcd.yaml /etc/kubernetes/manifests/"}
  - name: cp-2 is to hold both locks, too
    at: 95s
    run: >-
      fault pause kube-controller-manager@cp-1 kube-controller-manager@cp-3 kube-scheduler@cp-1 kube-scheduler@cp-3
      --for 40s
  - name: SIGTERM to all four, and KILL after 30 s
    at: 3m
    on: cp-2
    run: |
      mv /etc/kubernetes/manifests/etcd.yaml /root/
      mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
      mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/
      mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/
  - name: they are back
    at: 4m
    on: cp-2
    run: |
      mv /root/etcd.yaml /etc/kubernetes/manifests/
      mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
      mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/
      mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/
expect:
  - {name: cp-2 leads everything, at: 2m59s, that: 'etcd.leader == "cp-2" && holder("kube-controller-manager") == "cp-2" && holder("kube-scheduler") == "cp-2"'}
  - {name: the lead is handed over after 7 s, eventually: 't > duration("3m") && etcd.leader != "cp-2" && etcd.leader != ""', between: [3m6s900ms, 3m7s200ms]}
  - {name: another controller manager (16.1), eventually: 't > duration("3m") && leaders("kube-controller-manager").exists(m, m != "cp-2")', between: [3m13s, 3m21s]}
  - {name: another scheduler (16.7), eventually: 't > duration("3m") && leaders("kube-scheduler").exists(m, m != "cp-2")', between: [3m13s, 3m21s]}
  - {name: "its API server has to be killed; a sync of its pod that is under way, of up to 0.3 s, comes before the SIGTERM", eventually: 't > duration("3m") && !("kube-apiserver" in machines["cp-2"].processes)', between: [3m29s900ms, 3m30s600ms]}
  - {name: requests succeed after DOWN, always: 'traffic["writes"].up && traffic["reads"].up', between: [3m14s, 4m30s]}
  - {name: ready again, eventually: 't > duration("4m") && api.ready["cp-2"]', between: [4m2s800ms, 4m5s800ms]}
  - name: no worker is suspected
    never: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, nodes[n].ready != "True")'
