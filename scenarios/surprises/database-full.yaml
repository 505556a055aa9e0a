ksim: 1
name: database-full
title: etcd is full, and everything that filled it is deleted
level: advanced
lesson: |
  The size of etcd's database file is limited by `--quota-backend-bytes`: 2 GiB by default, 4 MB here. When the quota is
  reached, etcd raises the NOSPACE alarm and rejects every write. Objects can be neither created nor changed, heartbeats
  are lost, and the controllers stop.

  Deleting is still allowed. But etcd keeps old versions of everything, and the file does not shrink. Above all, the
  alarm stays until somebody disarms it.

  So the repair has three steps, and their order matters: `etcdctl compact` discards the old versions, `etcdctl defrag`
  shrinks the file (one member at a time), and `etcdctl alarm disarm` allows writes again.

  Monitor the size (`etcdctl endpoint status`), and find out which objects take up so much space: often these are
  events, or large Secrets and ConfigMaps.
duration: 8m
try: [quota-backend-bytes=2147483648]

cluster:
  kubernetes: v1.36
  topology: single
  workers: 1
  flags:
    etcd: {quota-backend-bytes: 4194304}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

traffic:
  - {name: writes, api: write, every: 1s}

steps:
  - name: somebody stores large reports in ConfigMaps
    at: 30s
    run: |
      head -c 400000 /dev/zero | tr '\0' x > report.txt
      for i in $(seq 1 20); do
        kubectl create configmap report-$i --from-file=report.txt || break
      done
    output: database space exceeded
  - name: all reports are deleted
    at: 1m
    run: kubectl delete $(kubectl get configmaps -o name | grep report)
  - name: creating an object still fails
    at: 2m
    run: kubectl create configmap note --from-literal=a=b
    exit: 1
    output: database space exceeded
  - name: etcd is compacted and defragmented, and the alarm disarmed
    at: 3m
    run: |
      . ./etcd.env
      revision=$(etcdctl endpoint status -w json | grep -o '"revision":[0-9]*' | cut -d: -f2)
      etcdctl compact $revision
      etcdctl defrag
      etcdctl alarm disarm
  - name: now a ConfigMap can be created
    after: 5s
    run: kubectl create configmap note --from-literal=a=b

expect:
  - name: the reports can be deleted
    eventually: '!configmaps.exists(c, c.metadata.name.startsWith("report"))'
    again: true
    between: [1m, 1m5s]
  - name: no write succeeds until the alarm is disarmed
    always: '!traffic["writes"].up'
    between: [1m, 3m]
  - name: the controller manager stops in the meantime
    always: leaders("kube-controller-manager").size() == 0
    between: [1m, 3m]
  - name: without the alarm everything works again
    finally: configmaps.exists(c, c.metadata.name == "note") && traffic["writes"].up

questions:
  - before: creating an object still fails
    ask: etcd was full, and everything that filled it has just been deleted. Can you create an object now?
    choices:
      - "yes"
      - "no, not until somebody disarms an alarm"
      - "yes, half a minute later, when etcd has cleaned up by itself"
    answer: 2
    shown: no write succeeds until the alarm is disarmed
    at: 50s
    holds:
      - traffic["writes"].up
      - '!traffic["writes"].up'
      - traffic["writes"].up
    because: |
      The NOSPACE alarm blocks writes until somebody disarms it, however much is deleted.
