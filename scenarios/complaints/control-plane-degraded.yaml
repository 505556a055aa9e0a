ksim: 1
complaint: control-plane-degraded
reports:
  - 'Monitoring: "The control plane has lost redundancy: an API server or an etcd member is not healthy."'
  - 'A colleague: "The health check of the control plane shows one target as down, an API server or an etcd member."'
goal: all API servers and etcd members are healthy
stage: control-plane
open: >
  ${controlPlaneList}.exists(m, !api.ready[m]) || etcd.members.size() < ${etcdCount} || etcd.members.exists(m, !etcd.members[m].up)
symptom:
  - name: things settle
    after: 45s
    run: ":"
  - name: an API server or an etcd member is not healthy
    when: >
      ${controlPlaneList}.exists(m, !api.ready[m]) || etcd.members.size() < ${etcdCount} || etcd.members.exists(m, !etcd.members[m].up)
    timeout: 5m
    run: ":"
check:
  - name: all API servers and etcd members are healthy
    when: >
      ${controlPlaneList}.all(m, api.ready[m]) && etcd.members.size() == ${etcdCount} &&
      etcd.members.all(m, etcd.members[m].up && etcd.members[m].role != "learner")
    timeout: 6m
    run: ":"
  - name: they stay healthy
    after: 20s
    run: ":"
  - name: all API servers and etcd members are still healthy
    when: ${controlPlaneList}.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up)
    timeout: 1s
    run: ":"
