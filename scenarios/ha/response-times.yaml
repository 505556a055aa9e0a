ksim: 1
name: response-times
title: How long do API requests take, and does it matter which member leads etcd?
level: intermediate
lesson: |
  etcd confirms a write when a majority of its members has it on disk. The leader needs one round trip to its nearest member
  for that. An API server that asks a follower pays a second round trip, from that follower to the leader. A read that must be
  up to date takes the same path, without the disk.

  So the distance between zones decides how slow the API is. Where the distances differ, it also matters which member
  leads, and etcd does not choose the best one. Try these:

      ksim run response-times --set network.betweenZones=25ms
      ksim run response-times --set network.betweenZones=25ms --set topology=two-locations --set leader=cp-2
      ksim run response-times --set disk.fsync=100ms
      ksim run response-times --set lose=zone/a

  The probes begin when the cluster has settled. Each request opens a new connection, as kubectl does.

params:
  topology: stacked-3-two-balancers
  leader: cp-1               # the machine whose etcd member is made the leader
  lose: ""                   # machines or zones that lose power afterwards

cluster: {topology: "${topology}"}
duration: 2m30s
try: [disk.fsync=100ms]

traffic:
  - {name: write, api: write, every: 130ms, begins: 1m30s}
  - {name: read, api: read, every: 170ms, begins: 1m30s}

steps:
  - name: the leader of etcd is chosen
    at: 5s
    on: ${leader}
    run: |
      pki=/etc/kubernetes/pki/etcd; own=server
      [ ! -d /etc/etcd ] || { pki=/etc/etcd; own=etcd-server; }
      etcdctl version > /dev/null 2>&1 || export ETCDCTL_API=3 # before etcd 3.4
      export ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/$own.crt ETCDCTL_KEY=$pki/$own.key
      etcdctl --endpoints https://127.0.0.1:2379 member list > members
      all=$(cut -d, -f5 members | xargs | tr ' ' ,)
      etcdctl --endpoints $all move-leader $(grep " ${leader}," members | cut -d, -f1)
  - name: parts fail, if any are named
    at: 20s
    on: admin
    run: for it in ${lose}; do fault crash $it; done

expect:
  - name: the chosen member leads
    at: 19s
    that: etcd.leader == "${leader}"
  - name: the API answers
    finally: traffic["write"].up && traffic["read"].up
    steady: true
