# A clean stop: the scheduler gives its lock back, for the other's next look; the controller manager's must expire.
ksim: 1
name: leader-stopped
duration: 2m
cluster: {controlPlanes: 2, workers: 1, flags: {kube-scheduler: {leader-elect-resource-name: the-lock}}}
steps:
  - {name: cp-1 is to lead, at: 1s, on: cp-2, run: "mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/ && mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/"}
  - {name: with cp-2 as its standby, at: 30s, on: cp-2, run: "mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/ && mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/"}
  - {name: both leave cp-1, at: 60s, on: cp-1, run: "mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/ && mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/"}
expect:
  - name: the record of a released lock
    eventually: 't > duration("60s") && leases.exists(l, l.metadata.name == "the-lock" && l.spec.holderIdentity == "" && l.spec.leaseDurationSeconds == 1)'
    between: [60s, 62s]
  - {name: another scheduler at its next look, eventually: 't > duration("60s") && holder("kube-scheduler") == "cp-2"', between: [60s, 66s]}
  - {name: another controller manager after the lease, eventually: 't > duration("60s") && holder("kube-controller-manager") == "cp-2"', between: [73s, 85s]}
  - {name: never two, never: 'leaders("kube-controller-manager").size() > 1 || leaders("kube-scheduler").size() > 1'}
