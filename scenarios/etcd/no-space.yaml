ksim: 1
name: no-space
title: A tiny change is sent to the API
level: advanced
lesson: |
  etcd's database file can grow up to `--quota-backend-bytes`: 2 GiB by default, 4 MB here. At that point, etcd raises
  the NOSPACE alarm and rejects all writes except deletions. Fix it in four steps, in this order:

  1. Delete the data that filled the database, and stop the program that writes it.
  2. `etcdctl compact REVISION` discards old revisions, including those of deleted objects.
  3. `etcdctl defrag` shrinks the file. Run it on one member at a time, because a member does not respond while it is
     being defragmented.
  4. `etcdctl alarm disarm` allows writes again.

  If you skip one of the first three steps, the alarm soon returns. A larger quota also helps, but only until you reach it.

  `etcdctl endpoint status -w table` shows the database size. Monitor it so that you can act before the alarm is raised.

cluster:
  workers: 1
  flags: {etcd: {quota-backend-bytes: 4194304}}
vary: {what: [report, invoice, photo]}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: prices}
    data: {tea: "12"}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: "nginx:1.28"}]}
traffic: [{name: writes, api: write, every: 500ms, timeout: 2s}]

steps:
  - name: an application stores large files in ConfigMaps
    at: 30s
    run: |
      head -c 400000 /dev/zero | tr '\0' x > data
      for i in $(seq 1 20); do
        kubectl create configmap ${what}-$i --from-file=data || break
      done
  - name: the shop cannot be scaled up
    at: 1m30s
    run: kubectl scale deployment shop --replicas=4
    exit: 1
    output: database space exceeded

expect:
  - {name: no write succeeds, always: '!traffic["writes"].up', between: [45s, 3m30s]}

questions:
  - before: the shop cannot be scaled up
    ask: etcd's database has reached its quota. The shop is scaled from two pods to four, which is a tiny change. What happens?
    choices: [it is accepted because it is so small, it is rejected, it is accepted and applied later]
    answer: 2
    shown: no write succeeds
    at: 1m
    holds:
      - deployments.exists(d, d.metadata.name == "shop" && d.spec.replicas == 4)
      - deployments.exists(d, d.metadata.name == "shop" && d.spec.replicas == 2)
      - deployments.exists(d, d.metadata.name == "shop" && d.spec.replicas == 4)
    because: While the NOSPACE alarm is active, etcd rejects all writes except deletions, no matter how small they are.

task: |
  The API no longer accepts changes. Find out why, and fix it for good. You may delete the ConfigMaps ${what}-1,
  ${what}-2 and so on, but nothing else.
timeLimit: 30m
hints:
  - when: '!traffic["writes"].up'
    say: >-
      What error does the API server return when you create something? etcdctl endpoint status -w table and etcdctl
      alarm list tell you more. The certificates are in /etc/kubernetes/pki/etcd.
  - when: 'configmaps.exists(c, c.metadata.name.startsWith("${what}-"))'
    say: Run kubectl get configmaps. Which objects are filling up etcd? Deletions are still accepted.
  - when: '!traffic["writes"].up && !configmaps.exists(c, c.metadata.name.startsWith("${what}-"))'
    say: Deleted objects stay in etcd's database as old revisions. See etcdctl compact --help.
  - when: '!traffic["writes"].up && !configmaps.exists(c, c.metadata.name.startsWith("${what}-"))'
    say: >-
      After compaction, the file has free space but is as large as before: see etcdctl defrag --help. Only etcdctl alarm
      disarm clears the alarm.
  - when: 'traffic["writes"].up'
    say: Changes are accepted again. How much space is left? Compare the size in etcdctl endpoint status with the 4 MB quota.
grade:
  - {name: writes keep succeeding, points: 3, always: 'traffic["writes"].longestOutage < duration("10s")'}
  - {name: the shop can scale up, points: 2, steps: [the shop is scaled up], finally: podsOf("shop").serving("nginx").size() >= 4}
  - {name: new files can be stored, fatal: true, steps: [the application stores three more files]}
  - name: only the stored files were deleted
    fatal: true
    finally: |
      deployments.exists(d, d.metadata.name == "shop" && d.metadata.creationTimestamp < timestamp("2026-01-01T00:02:00Z")) &&
        configmaps.exists(c, c.metadata.name == "prices" && c.?data.?tea.orValue("") == "12" &&
          c.metadata.creationTimestamp < timestamp("2026-01-01T00:01:00Z"))
harm:
  - {name: the shop keeps running, points: 1, always: podsOf("shop").serving("nginx").size() >= 2}
then:
  - name: the application stores three more files
    after: 10s
    run: |
      head -c 400000 /dev/zero | tr '\0' x > data
      for i in 1 2 3; do kubectl create configmap ${what}-new-$i --from-file=data; done
  - name: the shop is scaled up
    after: 1m
    run: |
      replicas=$(kubectl get deployment shop -o jsonpath='{.spec.replicas}')
      kubectl scale deployment shop --replicas=$((replicas + 2))
      kubectl rollout status deployment shop --timeout=2m

causes:
  - name: etcd-quota-exceeded
    title: Large ConfigMaps have filled etcd's database up to its quota
    explanation: |
      At its quota, etcd raises the NOSPACE alarm and accepts only reads and deletions. Deleted data takes space until
      it is compacted and the file is defragmented, and the alarm stays until it is disarmed.
    evidence:
      - {run: 'kubectl scale deployment shop --replicas=4', shows: 'database space exceeded'}
      - run: 'ssh cp-1 "cd /etc/kubernetes/pki/etcd; etcdctl --cacert=ca.crt --cert=server.crt --key=server.key alarm list"'
        shows: 'alarm:NOSPACE'
      - {run: 'kubectl get configmaps', shows: '^${what}-[0-9]+'}

solutions:
  - name: deleted, compacted, defragmented, disarmed
    run: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      kubectl delete $(kubectl get configmaps -o name | grep ${what})
      etcdctl compact $(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')
      etcdctl defrag
      etcdctl alarm disarm
      sleep 60
  - name: deleted as one range in etcd, compacted, defragmented, disarmed
    run: |
      export ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl del --prefix /registry/configmaps/default/${what}-
      etcdctl compact $(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')
      etcdctl defrag
      etcdctl alarm disarm
      sleep 60
  - name: a larger quota
    run: |
      ssh cp-1 "sed -i 's/quota-backend-bytes=.*/quota-backend-bytes=8589934592/' /etc/kubernetes/manifests/etcd.yaml"
      export ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      sleep 60
      etcdctl alarm disarm
      sleep 60
wrong:
  - name: only deleted
    run: kubectl delete $(kubectl get configmaps -o name | grep ${what})
    fails: writes keep succeeding
  - name: only the alarm is disarmed
    run: |
      kubectl delete $(kubectl get configmaps -o name | grep ${what})
      export ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl alarm disarm
    fails: writes keep succeeding
  - name: without defrag
    run: |
      kubectl delete $(kubectl get configmaps -o name | grep ${what})
      export ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl compact $(etcdctl endpoint status -w json | jq '.[0].Status.header.revision')
      etcdctl alarm disarm
    fails: writes keep succeeding
  - name: etcd starts from scratch, and the shop is recreated
    run: |
      ssh cp-1
      mv /etc/kubernetes/manifests/etcd.yaml /root/
      sleep 15
      rm -rf /var/lib/etcd/member
      mv /root/etcd.yaml /etc/kubernetes/manifests/
      sleep 60
      systemctl restart kubelet
      ssh worker-1 systemctl restart kubelet
      sleep 30
      kubectl create deployment shop --image=nginx:1.28 --replicas=2
      sleep 30
    fails: only the stored files were deleted
