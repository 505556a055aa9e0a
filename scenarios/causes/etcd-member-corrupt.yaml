ksim: 1
cause: etcd-member-corrupt
title: The database file of the etcd member on ${etcd} is damaged
topics: [etcd]
level: advanced
complaint: control-plane-degraded
clusters: [stacked]
touches: [etcd, "${etcd}"]
steps:
  - {name: a disk returns wrong data, run: 'fault corrupt etcd@${etcd}'}
  - {name: the node is missed, when: 'nodes["${etcd}"].ready != "True"', timeout: 3m, run: ":"}
evidence:
  - {run: kubectl get nodes, shows: '${etcd} +NotReady'}
  - {run: 'ssh ${etcd} crictl ps -a --name etcd', shows: 'Exited +etcd'}
  - {run: "ssh ${etcd} 'crictl logs $(crictl ps -a -q --name etcd | head -1) 2>&1 | tail -3'", shows: invalid database}
hints:
  - Which control plane node has a problem? Log in to it, and look at its containers with crictl ps -a and crictl logs.
  - The member on ${etcd} cannot open its database. The other two have all the data, so you need no backup.
  - >-
    Stop etcd on ${etcd}, run etcdctl member remove, and move /var/lib/etcd/member away. Then run etcdctl member add, and
    start etcd with the --initial-cluster that it prints and with --initial-cluster-state=existing.
repair: |
  export ETCDCTL_ENDPOINTS=https://${otherEtcd}:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
  export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
  ssh ${etcd} "mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 20; mv /var/lib/etcd/member /root/member.damaged"
  IFS=', ' read id status name peer rest <<< "$(etcdctl member list | grep ', ${etcd},')"
  etcdctl member remove $id
  sleep 10
  eval "$(etcdctl member add ${etcd} --peer-urls=$peer | grep ^ETCD_)"
  ssh ${etcd} "sed -i -e '/--initial-cluster-state=/d' \
    -e 's#--initial-cluster=.*#--initial-cluster=$ETCD_INITIAL_CLUSTER\n    - --initial-cluster-state=existing#' /root/etcd.yaml"
  ssh ${etcd} mv /root/etcd.yaml /etc/kubernetes/manifests/
  until ssh ${etcd} curl -skf https://127.0.0.1:6443/readyz; do sleep 5; done
explanation: |
  While the other members have a quorum, a damaged member is replaced, not restored: remove it, add it again, and let it
  fetch the data from the leader. Deleting its files is not enough, because the others remember which writes it has
  acknowledged. With stacked etcd, the API server on that node uses only the local member, so it fails and recovers with
  it, and so do the kubelets that are connected to that API server.
wrong:
  - {name: the data is only deleted, run: 'ssh ${etcd} rm -rf /var/lib/etcd/member'}
