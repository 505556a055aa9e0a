ksim: 1
name: two-of-three-lost
title: "Two of three control plane nodes burn down: what can still be saved?"
level: advanced
claims: [C44, C50]
lesson: |
  With two of three etcd members gone, nothing can be written, and waiting does not help: one member out of three can
  never form a quorum. Not even `etcdctl member remove` works.

  But this member has the data. `--force-new-cluster` makes it forget the others and continue as a single-member
  cluster. (The very last writes are lost if they had reached only the other two.) Remove the flag afterwards, or etcd
  would forget its members at every start. Then new control plane nodes join as usual.

  First make sure that the other two will never come back. Together they form a quorum, and would continue as the old
  cluster alongside the new one. And copy `/var/lib/etcd/member/snap/db` before you touch anything.

  Applications are not affected by any of this.
duration: 12m
try: [controlPlanes=5]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1

traffic:
  - {name: writes, api: write, every: 1s}

steps:
  - name: two of three control plane nodes burn down
    at: 1m
    run: |
      fault crash cp-2 cp-3
      fault lose-disk cp-2 cp-3
  - name: the last etcd member is restarted as a single-member cluster
    at: 3m
    on: cp-1
    run: |
      cp /var/lib/etcd/member/snap/db /root/
      sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /etc/kubernetes/manifests/etcd.yaml
  - name: the flag is removed
    when: traffic["writes"].up
    on: admin
    run: |
      ssh cp-1 "sed -i '/force-new-cluster/d' /etc/kubernetes/manifests/etcd.yaml"
      sleep 30
      until kubectl get nodes >/dev/null 2>&1; do sleep 5; done
  - name: two new machines join as control plane nodes
    after: 30s
    run: |
      kubectl delete node cp-2 cp-3
      fault start cp-2 cp-3
      for m in cp-2 cp-3; do
        until ssh $m true 2>/dev/null; do sleep 2; done
        key=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs 2>/dev/null | tail -1)
        join=$(ssh cp-1 kubeadm token create --print-join-command 2>/dev/null)
        ssh $m $join --control-plane --certificate-key $key | grep joined
      done

expect:
  - name: with one member of three, no write succeeds
    always: '!etcd.quorum && !traffic["writes"].up'
    between: [1m15s, 3m]
  - name: as a single-member cluster, etcd has a quorum again
    eventually: etcd.quorum && etcd.members.size() == 1
    between: [3m, 4m]
  - name: with the new control plane nodes, etcd has three members again
    eventually: '["cp-1", "cp-2", "cp-3"].all(m, m in etcd.members && etcd.members[m].up && api.ready[m])'
    again: true
    between: [4m, 11m]

questions:
  - before: the last etcd member is restarted as a single-member cluster
    ask: Two of three control plane nodes are gone for good, with their disks. There is no backup. What can still be saved?
    choices:
      - nothing, because without a quorum the last member's data is useless
      - everything except perhaps the very last writes
      - only what can be read with kubectl now
    answer: 2
    shown: with the new control plane nodes, etcd has three members again
    at: 8m
    holds:
      - '!etcd.quorum'
      - etcd.quorum && nodes.size() == 4
      - ~
    because: |
      Each member has a complete copy of the data. The last one only has to forget the others.
