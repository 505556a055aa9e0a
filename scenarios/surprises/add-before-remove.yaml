ksim: 1
name: add-before-remove
title: One of three etcd members is dead, and has to be replaced
level: advanced
claims: [C44, C46]
lesson: |
  It seems safer to add the new member first, and to remove the dead one later. etcd rejects this with
  `unhealthy cluster`, for a good reason.

  With a fourth member the quorum (a majority of the members) would be three, and only two are running until the new one
  has joined. If its address were wrong, the cluster would stop, and the mistake could not be undone.

  So remove the dead member first. That leaves two members, and both are running. Now you can add the new one: even
  before it starts, two of three members are running, which is a quorum.

  The new member must start with an empty data directory and `--initial-cluster-state=existing`. With the state `new` it
  tries to create a new cluster, and fails.
duration: 4m
try: [strict-reconfig-check=false]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 1

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379
      export ETCDCTL_CACERT=/etc/etcd/ca.crt
      export ETCDCTL_CERT=/etc/etcd/etcd-server.crt
      export ETCDCTL_KEY=/etc/etcd/etcd-server.key

steps:
  - name: etcd-3 dies and loses its disk
    at: 30s
    run: |
      fault crash etcd-3
      fault lose-disk etcd-3
  - name: adding its replacement is refused
    at: 1m
    run: |
      . ./etcd.env
      etcdctl member add etcd-4 --peer-urls=https://etcd-4:2380
    exit: 1
    output: 'etcdserver: unhealthy cluster'
  - name: the dead member is removed first
    at: 1m30s
    run: |
      etcdctl member remove $(etcdctl member list | grep etcd-3 | cut -d, -f1)
      etcdctl member add etcd-3 --peer-urls=https://etcd-3:2380
    output: ETCD_INITIAL_CLUSTER_STATE="existing"
  - name: the repaired machine joins with an empty disk
    at: 2m
    run: |
      fault start etcd-3
      until ssh etcd-3 true 2>/dev/null; do sleep 2; done
      ssh etcd-3 '
        systemctl stop etcd
        rm -rf /var/lib/etcd/*
        sed -i s/--initial-cluster-state=new/--initial-cluster-state=existing/ /etc/systemd/system/etcd.service
        systemctl daemon-reload
        systemctl start etcd'

expect:
  - name: two of three members are enough
    always: etcd.quorum
    steady: true
  - name: the dead one still counts until it is removed
    always: etcd.members.size() == 3 && !etcd.members["etcd-3"].up
    between: [31s, 1m30s]
  - name: then the replacement joins
    eventually: etcd.members.size() == 3 && ["etcd-1", "etcd-2", "etcd-3"].all(m, m in etcd.members && etcd.members[m].up)
    again: true
    between: [2m, 3m]

questions:
  - before: adding its replacement is refused
    ask: One of three etcd members is dead for good. In which order do you replace it?
    choices: ["add the new one, then remove the dead one", "remove the dead one, then add the new one", the order does not matter]
    answer: 2
    shown: the dead one still counts until it is removed
    at: 10s
    holds:
      - etcd.members.size() == 4
      - etcd.members.size() == 3
      - etcd.members.size() == 4
    because: |
      The dead member still counts. With four members the quorum is three, and only two are running.
