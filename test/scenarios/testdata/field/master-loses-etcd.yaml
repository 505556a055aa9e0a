# kubeadm init names only its own machine in --initial-cluster, and each join the members of that time. All manifests used
# to name all members. What a node does that has lost its etcd data follows from its manifest; a real etcd v3.4.16, grown
# by `member add`, did the same. The first node makes the same cluster ID again, so the leader still talks to it.
ksim: 1
name: master-loses-etcd
params: {node: cp-1, says: 'tocommit.\d+. is out of range'}
# also: node=cp-2 says=member.count.is.unequal
# also: node=cp-3
cluster: {kubernetes: v1.30, controlPlanes: 3, workers: 1}
duration: 1m
steps:
  - {at: 1s, run: ssh cp-1 grep initial-cluster /etc/kubernetes/manifests/etcd.yaml, output: '^ *- --initial-cluster=cp-1=[^,\n]*$'}
  - {run: ssh cp-2 grep initial-cluster /etc/kubernetes/manifests/etcd.yaml, output: '=cp-1=[^,]*,cp-2=[^,]*\n.*state=existing$'}
  - on: ${node}
    run: |
      mv /etc/kubernetes/manifests/etcd.yaml /root/
      sleep 15
      rm -rf /var/lib/etcd/member
      mv /root/etcd.yaml /etc/kubernetes/manifests/
      sleep 10
      crictl logs $(crictl ps -a --name etcd -q | head -1)
    output: '${says}'
expect:
  - {name: its API server has no etcd, finally: '!api.ready["${node}"]'}
  - {name: the others go on, finally: etcd.quorum, steady: true}
