ksim: 1
name: learner
title: A second etcd member is added as a learner
level: advanced
lesson: |
  A new member counts towards the quorum as soon as it is added, even if it has not started yet. `etcdctl member add`
  turns a one-member cluster into a two-member cluster, which needs both members. If the new one does not start, nothing
  can be written.

  With `--learner`, it is added as a non-voting member. It receives all the data, but does not count towards the quorum.
  Once it has caught up, `etcdctl member promote` makes it a voting member; until then, etcd refuses to promote it. So a
  wrong address, a missing certificate or a slow copy of a large database does no harm.

  In real life, add every member this way. `kubeadm join --control-plane` has done so automatically since v1.29. Do not
  stop at two members: each depends on the other, so add the third right away.
duration: 3m
try: [disk.fsync=200ms]

cluster:
  kubernetes: v1.36
  install: systemd
  topology: external
  controlPlanes: 1
  etcd: 1
  workers: [{name: etcd-2}]

traffic:
  - {name: writes, api: write, every: 500ms}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
  etcd-2:
    /etc/systemd/system/etcd.service: |
      [Unit]
      Description=etcd

      [Service]
      ExecStart=/usr/local/bin/etcd --name=etcd-2 --data-dir=/var/lib/etcd \
        --initial-cluster=etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380 --initial-cluster-state=existing \
        --initial-advertise-peer-urls=https://etcd-2:2380 --listen-peer-urls=https://0.0.0.0:2380 \
        --advertise-client-urls=https://etcd-2:2379 --listen-client-urls=https://0.0.0.0:2379 \
        --cert-file=/etc/etcd/etcd-server.crt --key-file=/etc/etcd/etcd-server.key \
        --trusted-ca-file=/etc/etcd/ca.crt --client-cert-auth=true \
        --peer-cert-file=/etc/etcd/etcd-server.crt --peer-key-file=/etc/etcd/etcd-server.key \
        --peer-trusted-ca-file=/etc/etcd/ca.crt --peer-client-cert-auth=true
      Type=notify

steps:
  - name: etcd-2 is added as a learner
    at: 30s
    run: |
      . ./etcd.env
      etcdctl member add etcd-2 --learner --peer-urls https://etcd-2:2380
  - name: it is too early to promote it
    at: 1m
    run: etcdctl member promote $(etcdctl member list | grep unstarted | cut -d, -f1)
    exit: 1
    output: can only promote a learner member which is in sync with leader
  - name: etcd-2 gets the binary and certificates, and starts
    at: 2m
    run: |
      ssh etcd-1 scp /usr/local/bin/etcd etcd-2:/usr/local/bin/
      ssh etcd-1 scp -r /etc/etcd etcd-2:/etc/
      ssh etcd-2 'cd /etc/etcd; openssl req -new -key etcd-server.key -subj /CN=etcd-2 -addext subjectAltName=DNS:etcd-2 |
        openssl x509 -req -CA ca.crt -CAkey ca.key -copy_extensions copy -days 365 -out etcd-server.crt'
      ssh etcd-2 systemctl start etcd
  - name: it has caught up and is promoted
    at: 2m20s
    run: |
      etcdctl member promote $(etcdctl member list | grep etcd-2, | cut -d, -f1)
      etcdctl member list -w table

expect:
  - name: a learner that does not start does not affect the quorum
    always: etcd.members.size() == 2 && etcd.quorum && traffic["writes"].up
    between: [32s, 2m]
  - name: once started, it replicates but does not vote
    eventually: etcd.members["etcd-2"].role == "learner"
    between: [2m, 2m10s]
  - name: in the end, it is a voting member
    finally: etcd.members["etcd-2"].role in ["leader", "follower"] && etcd.quorum
  - name: no write ever fails
    always: traffic["writes"].failed == 0
    steady: true

questions:
  - before: etcd-2 is added as a learner
    ask: etcd has one member. A second one is added as a learner, but does not start. What can users do in the meantime?
    choices: [everything, only read, nothing]
    answer: 1
    shown: a learner that does not start does not affect the quorum
    at: 1m
    holds:
      - traffic["writes"].up
      - etcd.quorum && !traffic["writes"].up
      - '!etcd.quorum'
    because: A learner does not vote. With one voting member, the quorum is one.

stage:
  steps:
    - {step: event/membershipchanged, lesson: false}
    - {step: do/it-has-caught-up-and-is-promoted, lesson: true}
    - {step: member-added/etcd-2, lesson: true}
