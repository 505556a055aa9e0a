ksim: 1
cause: backup-missing-toleration
title: The backup's pod must run on a control plane node, but does not tolerate its taint
topics: [backups, scheduling]
level: beginner
complaint: backup-fails
touches: [backup]
steps:
  - name: somebody removes a toleration that looks unnecessary
    run: |
      kubectl -n kube-system patch cronjob etcd-backup --type=json \
        -p '[{"op": "remove", "path": "/spec/jobTemplate/spec/template/spec/tolerations"}]'
evidence:
  - {run: kubectl -n kube-system get pods -l app=etcd-backup, shows: Pending}
  - {run: kubectl -n kube-system get events --field-selector reason=FailedScheduling | grep etcd-backup, shows: untolerated taint}
  - {run: 'kubectl describe nodes ${controlPlanes} | grep Taints', shows: 'control-plane:NoSchedule'}
hints:
  - Find the newest pod of the CronJob. kubectl describe pod says why it does not run.
  - The pod's node selector names a control plane node. Compare that node's taints with the pod's tolerations.
  - >-
    Add a toleration for node-role.kubernetes.io/control-plane to the CronJob's pod template. Then delete the Job that is
    stuck, because it holds up the next one.
repair: |
  kubectl -n kube-system patch cronjob etcd-backup -p '{"spec": {"jobTemplate": {"spec": {"template": {"spec": {
    "tolerations": [{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]}}}}}}'
  kubectl -n kube-system delete jobs -l app=etcd-backup
check:
  - name: a taint still keeps ordinary pods off the control plane nodes
    when: ${controlPlaneList}.all(n, nodes[n].spec.?taints.orValue([]).exists(taint, taint.effect == "NoSchedule"))
    timeout: 10s
    run: ":"
explanation: |
  A node selector says where a pod must run, but does not get it past a taint; that takes a toleration. A change to a
  CronJob affects only later Jobs. With `concurrencyPolicy: Forbid`, there are none for as long as the stuck Job exists.

  Removing the taint is not a repair, because it protects the control plane from ordinary pods.
wrong:
  - {name: the Job is only deleted, run: kubectl -n kube-system delete jobs -l app=etcd-backup}
  - {name: the taint is removed, run: 'kubectl taint nodes ${controlPlanes} node-role.kubernetes.io/control-plane-'}
