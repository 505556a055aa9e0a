ksim: 1
name: replace-member
title: One of three etcd members has lost its disk
level: intermediate
lesson: |
  Two of three members form a quorum, so users notice nothing. But losing another one would now stop the cluster, so
  replace the failed member soon.

  The order matters. First remove the dead member with `etcdctl member remove`; the cluster then has two members, and
  both must be up. Then add the new one with `etcdctl member add`, and start it with an empty data directory and
  `--initial-cluster-state=existing`.

  A member that has lost its data cannot simply be restarted. It no longer knows which writes it acknowledged, so the
  others do not let it rejoin.
duration: 4m

cluster: {install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 1}
vary: {lost: [etcd-1, etcd-2, etcd-3]}
files:
  admin:
    etcd.env: |
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379
traffic: [{name: writes, api: write, every: 500ms, timeout: 3s}]

steps:
  - {name: a disk is lost, at: 1m, run: "fault lose-disk ${lost}; fault reboot ${lost}"}
  - {name: two members are left, at: 3m30s, run: ". ./etcd.env; etcdctl endpoint health", exit: 1}

expect:
  - name: the other two keep working
    always: etcd.quorum
    steady: true
  - name: the member does not come back
    always: '!etcd.members["${lost}"].up'
    between: [1m10s, 4m]

questions:
  - before: a disk is lost
    ask: The machine gets a new, empty disk and boots again. What happens to its etcd member?
    choices: [it fetches everything from the leader, it does not come back on its own, it starts a new cluster]
    answer: 2
    shown: the member does not come back
    at: 2m30s
    holds:
      - etcd.members["${lost}"].up
      - '!etcd.members["${lost}"].up && etcd.members["${lost}"].role != "leader"'
      - etcd.members["${lost}"].role == "leader"
    because: It tries to bootstrap the cluster with the others, as it did the first time. They reply that it has already been bootstrapped.

task: |
  The disk in ${lost} was replaced. etcd is installed on the new disk, but it does not start. Bring the cluster back to
  three healthy members. The API must keep accepting writes, and no data may be lost. Run ". ./etcd.env" to set the
  variables that etcdctl needs.
hints:
  - when: '!etcd.members.exists(m, m == "${lost}" && etcd.members[m].up) && etcd.members.size() == 3'
    say: etcdctl member list shows three members, but one of them does not respond.
  - when: '!etcd.members.exists(m, m == "${lost}" && etcd.members[m].up) && etcd.members.size() == 3'
    say: etcd on ${lost} has lost the writes it acknowledged, so the others do not let it rejoin. Remove that member and add a new one.
  - when: '!etcd.members.exists(m, m == "${lost}" && etcd.members[m].up) && etcd.members.size() == 2'
    say: The dead member has been removed. Add the new one with etcdctl member add ${lost} and the peer URL https://${lost}:2380.
  - when: '!etcd.members.exists(m, m == "${lost}" && etcd.members[m].up)'
    say: On ${lost}, /etc/systemd/system/etcd.service has --initial-cluster-state=new. That is only for new clusters.
grade:
  - {name: the cluster survives the loss of another member, points: 3, finally: 'traffic["writes"].up && etcd.members.size() > 2'}
  - name: the cluster has three members
    points: 1
    always: |
      etcd.members.size() == 3 &&
        etcd.members.all(m, etcd.members[m].role in ["leader", "follower"] && etcd.members[m].term == etcd.term)
    between: [0s, 29s]
  - name: no data is lost
    fatal: true
    finally: configmaps.exists(c, c.metadata.creationTimestamp < timestamp("2026-01-01T00:01:00Z"))
harm:
  - {name: the API keeps accepting writes, points: 2, always: 'traffic["writes"].longestOutage < duration("10s")'}
then:
  - name: another member dies
    after: 30s
    run: fault crash etcd/leader

causes:
  - name: member-lost-its-data
    title: The etcd member on ${lost} has lost its data, and cannot rejoin
    explanation: |
      With an empty data directory, etcd tries to bootstrap the cluster as it did the first time. The others still know
      the old member, and refuse. It has to be removed and added anew.
    evidence:
      - {run: '. ./etcd.env; etcdctl endpoint health', shows: '${lost}:2379 is unhealthy'}
      - {run: 'ssh ${lost} journalctl -u etcd -n 20', shows: 'has already been bootstrapped'}

solutions:
  - name: removed, added, started with an empty directory
    run: |
      . ./etcd.env
      etcdctl member remove $(etcdctl member list | grep ${lost} | cut -d, -f1)
      etcdctl member add ${lost} --peer-urls=https://${lost}:2380
      ssh ${lost} "rm -rf /var/lib/etcd; sed -i 's/cluster-state=new/cluster-state=existing/' /etc/systemd/system/etcd.service; systemctl daemon-reload; systemctl start etcd"
      sleep 10
  - name: started with the variables that member add prints
    run: |
      . ./etcd.env
      etcdctl member remove $(etcdctl member list | grep ${lost} | cut -d, -f1)
      etcdctl member add ${lost} --peer-urls=https://${lost}:2380 | grep ^ETCD_ > variables
      scp variables ${lost}:/etc/default/etcd
      ssh ${lost}
      rm -rf /var/lib/etcd
      sed -i -E -e '/--(initial-[a-z-]*|name)=/d' -e 's#^Type=#EnvironmentFile=/etc/default/etcd\n&#' /etc/systemd/system/etcd.service
      systemctl daemon-reload
      systemctl start etcd
      sleep 10
wrong:
  - {name: only started, run: 'ssh ${lost} "systemctl start etcd"', fails: the cluster survives the loss of another member}
  - name: removed but not replaced
    run: |
      . ./etcd.env
      etcdctl member remove $(etcdctl member list | grep ${lost} | cut -d, -f1)
    fails: the cluster survives the loss of another member
  - name: only one member is left
    run: |
      . ./etcd.env
      for m in ${lost} etcd-1 etcd-2 etcd-3; do
        if [ $(etcdctl member list | wc -l) -gt 1 ]; then etcdctl member remove $(etcdctl member list | grep $m | cut -d, -f1); fi
        sleep 5
      done
    fails: the cluster survives the loss of another member
  - name: the API server gets its own etcd
    run: |
      scp etcd-2:/usr/local/bin/etcd .
      scp etcd cp-1:/usr/local/bin/etcd
      ssh etcd-2 "sed 's/etcd-2/cp-1/g; s/--initial-cluster=[^ ]*/--initial-cluster=cp-1=https:\/\/cp-1:2380/' /etc/systemd/system/etcd.service" > unit
      scp unit cp-1:/etc/systemd/system/etcd.service
      ssh cp-1
      systemctl daemon-reload
      systemctl enable --now etcd
      sed -i 's/etcd-servers=[^ ]*/etcd-servers=https:\/\/cp-1:2379/' /etc/systemd/system/kube-apiserver.service
      systemctl daemon-reload
      systemctl restart kube-apiserver
    fails: the cluster survives the loss of another member
  - name: the API server gets its own etcd, with a copy of the data
    run: |
      U=/etc/systemd/system/etcd.service
      for m in etcd-1 etcd-2 etcd-3; do
        if [ $m != ${lost} ]; then from=$m; fi
      done
      scp $from:/var/lib/etcd/member/snap/db db
      scp $from:/usr/local/bin/etcd etcd
      scp $from:/usr/local/bin/etcdutl etcdutl
      ssh $from "sed 's/$from/cp-1/g; s/--initial-cluster=[^ ]*/--initial-cluster=cp-1=https:\/\/cp-1:2380/' $U" > unit
      scp db cp-1:
      scp etcd etcdutl cp-1:/usr/local/bin/
      scp unit cp-1:$U
      ssh cp-1
      etcdutl snapshot restore db --skip-hash-check --data-dir /var/lib/etcd --name cp-1 --initial-cluster cp-1=https://cp-1:2380 --initial-advertise-peer-urls https://cp-1:2380
      systemctl daemon-reload
      systemctl enable --now etcd
      sed -i 's/etcd-servers=[^ ]*/etcd-servers=https:\/\/cp-1:2379/' /etc/systemd/system/kube-apiserver.service
      systemctl daemon-reload
      systemctl restart kube-apiserver
      until kubectl get nodes; do sleep 2; done
      sleep 20
    fails: the cluster survives the loss of another member
  - name: each restored as a separate cluster
    run: |
      for m in etcd-1 etcd-2 etcd-3; do
        if [ $m != ${lost} ]; then from=$m; fi
      done
      scp $from:/var/lib/etcd/member/snap/db db
      for m in etcd-1 etcd-2 etcd-3; do
        scp db $m:
        ssh $m "systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore db --skip-hash-check --data-dir /var/lib/etcd; systemctl start etcd"
      done
      until kubectl get nodes; do sleep 2; done
      sleep 30
    fails: the cluster survives the loss of another member
