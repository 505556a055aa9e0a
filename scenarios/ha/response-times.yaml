ksim: 1
name: response-times
title: How long do API requests take, and does it matter which etcd member is the leader?
level: intermediate
lesson: |
  etcd acknowledges a write once a majority of its members have it on disk. For that, the leader needs one round trip to
  the nearest other member. An API server that talks to a follower pays for a second round trip, from that follower to
  the leader. A read that must be up to date (a linearizable read) takes the same path, but without the disk write.

  So the distance between zones determines the API's latency. If the distances differ, it also matters which member is
  the leader, and etcd does not pick the best one. Try these:

      ksim run response-times --set network.betweenZones=25ms
      ksim run response-times --set network.betweenZones=25ms --set topology=two-locations --set leader=cp-2
      ksim run response-times --set disk.fsync=100ms
      ksim run response-times --set lose=zone/a

  The probes start once the cluster has settled. Each request opens a new connection, as kubectl does.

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
  - name: the etcd leader is chosen
    at: 5s
    on: ${leader}
    run: |
      pki=/etc/kubernetes/pki/etcd; own=server
      [ ! -d /etc/etcd ] || { pki=/etc/etcd; own=etcd-server; }
      etcdutl version > /dev/null 2>&1 || export ETCDCTL_API=3 # for old releases of etcd
      export ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/$own.crt ETCDCTL_KEY=$pki/$own.key
      etcdctl --endpoints https://127.0.0.1:2379 member list > members
      all=$(cut -d, -f5 members | xargs | tr ' ' ,)
      etcdctl --endpoints $all move-leader $(grep " ${leader}," members | cut -d, -f1)
  - name: the selected machines or zones fail, if any
    at: 20s
    on: admin
    run: for it in ${lose}; do fault crash $it; done

expect:
  - name: the chosen member is the leader
    at: 19s
    that: etcd.leader == "${leader}"
  - name: the API responds
    finally: traffic["write"].up && traffic["read"].up
    steady: true
