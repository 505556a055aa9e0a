ksim: 1
name: etcdctl-certificates
title: etcdctl is run without certificates
level: beginner
claims: [C28]
lesson: |
  etcd holds all of the cluster's Secrets, so it only accepts clients that have a certificate. `etcdctl` needs four
  settings:

  - `--endpoints`: where etcd listens;
  - `--cacert`: the certificate authority (CA) that signed etcd's certificate;
  - `--cert` and `--key`: the client's own certificate and its key.

  You can also use the environment variables `ETCDCTL_ENDPOINTS`, `ETCDCTL_CACERT`, `ETCDCTL_CERT` and `ETCDCTL_KEY`.

  Without these settings, most commands time out after 5 s with `context deadline exceeded`. That sounds like a slow
  network, but here it means that a certificate is missing. `snapshot save` is different: it has no timeout, because a
  large backup takes time. So it hangs forever.

  In real life, a nightly backup that hangs reports no error. Pass `--command-timeout=5m`, and check every morning that
  there is a new file. A file whose name ends in `.part` is not a backup.
duration: 4m
params: {cacert: /etc/kubernetes/pki/etcd/ca.crt}
try: [cacert=/etc/kubernetes/pki/ca.crt]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 1
  addons: true

steps:
  - name: etcdctl lists the members, without certificates
    at: 20s
    on: cp-1
    run: etcdctl member list
    exit: 1
    output: context deadline exceeded
  - name: etcdctl saves a snapshot, without certificates
    at: 1m
    on: cp-1
    run: etcdctl snapshot save /root/snapshot.db
    interrupt: 1m
    exit: 130
  - name: an empty file is left behind
    after: 5s
    on: cp-1
    run: ls -l /root
    output: snapshot.db.part
  - name: the same command is run with a timeout
    at: 2m10s
    on: cp-1
    run: etcdctl snapshot save /root/snapshot.db --command-timeout=10s
    exit: 5
  - name: it works with all four settings
    after: 20s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=${cacert}
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /root/snapshot.db 2> /dev/null
    output: Snapshot saved at /root/snapshot.db

expect:
  - name: member list times out after 5 s
    eventually: '!("etcdctl" in machines["cp-1"].processes)'
    again: true
    between: [24s, 27s]
  - name: snapshot save is still hanging after a minute
    always: '"etcdctl" in machines["cp-1"].processes'
    between: [1m1s, 1m59s]
  - name: with a timeout, it gives up
    eventually: '!("etcdctl" in machines["cp-1"].processes)'
    again: true
    between: [2m18s, 2m22s]

questions:
  - before: etcdctl saves a snapshot, without certificates
    ask: A nightly script calls etcdctl snapshot save, but somebody forgot the certificates. What does the script do?
    choices: [it fails immediately, it fails after 5 s, it hangs]
    answer: 3
    shown: snapshot save is still hanging after a minute
    at: 10s
    holds:
      - '!("etcdctl" in machines["cp-1"].processes)'
      - '!("etcdctl" in machines["cp-1"].processes)'
      - '"etcdctl" in machines["cp-1"].processes'
    because: Other commands time out after 5 s. A snapshot can take a long time, so snapshot save has no timeout.

stage:
  steps:
    - step: do/etcdctl-lists-the-members-without-certificates
      sentence: Without certificates, etcdctl cannot list the members.
      reason: etcd closes each connection, and etcdctl gives up after 5 s.
    - step: do/etcdctl-saves-a-snapshot-without-certificates
      sentence: Without certificates, snapshot save hangs until somebody presses Ctrl-C.
      reason: This command has no timeout, because a large snapshot takes time.
      deciding: waits until you press Ctrl-C
    - step: do/the-same-command-is-run-with-a-timeout
      sentence: With a timeout, the same command fails after 10 s.
      deciding: '^Error'
    - step: do/it-works-with-all-four-settings
      sentence: With the endpoint, the CA, a certificate and its key, the snapshot is saved.
