# The first control plane node loses its etcd data, and the leader changes before it is back. The new leader does not
# know what it once had, and sends it everything. A real etcd v3.4.16 did the same.
ksim: 1
name: first-master-catches-up
cluster: {kubernetes: v1.30, controlPlanes: 3, workers: 1}
duration: 2m
steps:
  - at: 1s
    run: |
      ssh cp-1 "mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 15; rm -rf /var/lib/etcd/member"
      fault kill etcd@cp-2 etcd@cp-3
      sleep 20
      ssh cp-1 mv /root/etcd.yaml /etc/kubernetes/manifests/
  - {at: 1m50s, run: kubectl --server https://cp-1:6443 get nodes, output: worker-1 +Ready}
expect:
  - {name: all members work again, finally: 'etcd.members.size() == 3 && etcd.members.all(m, etcd.members[m].up) && api.ready["cp-1"]'}
