ksim: 1
name: same-machine
title: Three etcd members run on two machines, and one machine loses power
level: beginner
claims: [C48]
lesson: |
  Three members can survive the loss of one, but that only helps if they do not fail together. Here two of them run on
  the same machine. When it loses power, two of the three members are gone, and the last one has no quorum.

  So the third member did not help: a single member would have been no worse. The same goes for anything else that
  members share. Three virtual machines on one host, three disks in one storage system, or three machines on one power
  supply also fail together.

  In real life, give every member its own machine. Spread the machines across three hosts, racks or zones, and configure
  your virtualisation platform to keep them apart (anti-affinity).
duration: 2m
params: {lost: etcd-1}
try: [lost=etcd-2]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 2
  workers: 1
  addons: true

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
  etcd-1:
    /etc/systemd/system/etcd-1b.service: |
      [Unit]
      Description=a second etcd member on this machine, with ports and a folder of its own

      [Service]
      ExecStart=/usr/local/bin/etcd --name=etcd-1b --data-dir=/var/lib/etcd-1b \
        --initial-cluster=etcd-1=https://etcd-1:2380,etcd-1b=https://etcd-1:12380,etcd-2=https://etcd-2:2380 \
        --initial-cluster-state=existing \
        --initial-advertise-peer-urls=https://etcd-1:12380 --listen-peer-urls=https://0.0.0.0:12380 \
        --advertise-client-urls=https://etcd-1:12379 --listen-client-urls=https://0.0.0.0:12379 \
        --cert-file=/etc/etcd/etcd-server.crt --key-file=/etc/etcd/etcd-server.key \
        --trusted-ca-file=/etc/etcd/ca.crt --client-cert-auth=true \
        --peer-cert-file=/etc/etcd/etcd-server.crt --peer-key-file=/etc/etcd/etcd-server.key \
        --peer-trusted-ca-file=/etc/etcd/ca.crt --peer-client-cert-auth=true
      Type=notify

traffic: [{name: writes, api: write, every: 1s, timeout: 2s}]

steps:
  - name: a third etcd member is added on the same machine as the first
    at: 10s
    run: |
      . ./etcd.env
      etcdctl member add etcd-1b --peer-urls https://etcd-1:12380 >/dev/null
      ssh etcd-1 systemctl start etcd-1b
  - name: there are three members now
    at: 20s
    run: etcdctl endpoint status --cluster | cut -d, -f1,2
  - name: etcd-1 loses power
    at: 1m
    run: fault crash ${lost}
  - name: nothing can be created
    at: 1m20s
    run: kubectl create configmap note --from-literal=a=b --request-timeout 10s
    exit: 1

expect:
  - name: etcd has three members, and all are up
    always: etcd.members.size() == 3 && etcd.members.all(m, etcd.members[m].up)
    between: [11s, 1m]
  - name: losing the shared machine takes down two of three members
    always: '!etcd.quorum'
    between: [1m1s, 2m]
  - name: the last member cannot be the leader on its own
    always: etcd.leader == ""
    between: [1m5s, 2m]

questions:
  - before: etcd-1 loses power
    ask: etcd has three members, two of them on the machine etcd-1. Does the cluster survive the loss of etcd-1?
    choices: ["yes, three members survive the loss of one", "no, two of three members are lost with it", "yes, if the leader was on etcd-2"]
    answer: 2
    shown: losing the shared machine takes down two of three members
    at: 30s
    holds:
      - etcd.quorum
      - '!etcd.quorum'
      - etcd.quorum
    because: What matters is how many members are left. One of three is not a quorum, no matter where the leader was.

stage:
  steps:
    - step: do/there-are-three-members-now
      sentence: There are three members now, and two of them run on etcd-1.
      deciding: 'etcd-1:'
    - step: do/nothing-can-be-created
      deciding: '^error'
