ksim: 1
name: 06-manager-failover
title: A controller manager is killed, and one is stopped
# Recorded: SIGKILL 14.4 to 20.8 s (median 18.2 of 21), SIGTERM 13.9 to 19.8 s (of 5) until the other held the lock. The
# scheduler, stopped, gives its lock back.
duration: 3m30s
cluster: {topology: stacked, controlPlanes: 2, workers: 1}
steps:
  - {name: cp-1 is to lead, at: 1s, on: cp-2, run: "mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/ && mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/"}
  - {name: with cp-2 as its standby, at: 30s, on: cp-2, run: "mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/ && mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/"}
  - {name: cp-1's is killed for good, at: 1m, on: cp-1, run: "fault kill kube-controller-manager@cp-1 && mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/"}
  - {name: it comes back, at: 1m40s, on: cp-1, run: mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/}
  - {name: cp-2's is stopped, at: 2m30s, on: cp-2, run: mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/}
  - {name: and so is the scheduler that leads, at: 2m30s, on: cp-1, run: mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/}
expect:
  - name: 15 s after its last look that saw a renewal the other takes over (14.4 to 20.8)
    eventually: 't > duration("1m") && leaders("kube-controller-manager") == ["cp-2"]'
    between: [1m13s, 1m23s300ms]
  - {name: a standby that returns takes nothing, always: 'leaders("kube-controller-manager") == ["cp-2"]', between: [1m24s, 2m30s]}
  - name: a stopped one does not release its lock either (13.9 to 19.8)
    eventually: 't > duration("150s") && leaders("kube-controller-manager") == ["cp-1"]'
    between: [2m43s, 2m53s300ms]
  - name: a stopped scheduler does
    eventually: 't > duration("150s") && leaders("kube-scheduler") == ["cp-2"]'
    between: [2m30s, 2m34s500ms]
  - {name: never two, never: 'leaders("kube-controller-manager").size() > 1 || leaders("kube-scheduler").size() > 1'}
