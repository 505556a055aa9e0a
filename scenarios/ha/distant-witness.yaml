ksim: 1
name: distant-witness
title: Two sites and a distant etcd witness; when does the distance matter?
level: advanced
lesson: |
  Two sites cannot share an etcd cluster safely: whichever has the majority must not fail. A third member somewhere
  else, a witness, solves that. Here it is a small machine 40 ms away, with a slow disk.

  While one of the two sites has the leader, the witness **costs nothing**. A write needs two of three members, and the
  two sites are 1 ms apart. But etcd has no special role for a witness. It is a full member, and can win any election.
  As the leader, it makes every write travel to it, back for the quorum, and the same way again. etcd never moves the
  leadership to a better place by itself.

  When a site is lost, the witness does its job, and the API stays up. But now it is part of every quorum, so each write
  waits for the round trip and for its disk.

  In real life: test your cluster with one site switched off, because that is the latency you have bought. Alert when
  the witness is the leader, and run `etcdctl move-leader`.
duration: 4m
try: ['network.links=[]']

cluster: {topology: two-sites-and-a-witness}

files:
  admin:
    lead.sh: |
      # makes the etcd member on the given machine the leader
      etcdutl version > /dev/null 2>&1 || export ETCDCTL_API=3 # for old releases of etcd
      export ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://witness:2379
      export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl move-leader $(etcdctl member list | grep " $1," | cut -d, -f1)

traffic:
  - {name: writes, api: write, every: 500ms, late: 100ms, begins: 10s}

steps:
  - name: a site has the leader
    at: 5s
    run: bash lead.sh cp-1
  - name: the witness becomes the leader
    at: 1m
    run: bash lead.sh witness
  - name: the leadership is moved back
    at: 1m30s
    run: bash lead.sh cp-1
  - name: site b loses power
    at: 2m30s
    run: fault crash zone/b

expect:
  - name: writes are fast while a site has the leader
    at: 59s
    that: etcd.leader == "cp-1" && traffic["writes"].ok > 90 && traffic["writes"].late == 0
  - name: with the witness as the leader, every write is slow
    at: 1m29s
    that: etcd.leader == "witness" && traffic["writes"].late >= 55
  - name: writes are fast again
    at: 2m29s
    that: traffic["writes"].late >= 55 && traffic["writes"].late <= 65
  - name: without a site, the API works, and every write is slow
    finally: etcd.quorum && traffic["writes"].up && traffic["writes"].late >= 200

questions:
  - before: site b loses power
    ask: cp-1 in site a leads etcd, and a write takes a few milliseconds. What happens to writes when site b is lost?
    choices:
      - they fail, because only one site is left
      - they are as fast as before, because the leader is still there
      - they succeed, but each takes about 100 ms longer
    answer: 3
    shown: without a site, the API works, and every write is slow
    at: 1m
    holds:
      - '!traffic["writes"].up'
      - traffic["writes"].up && traffic["writes"].late < 80
      - traffic["writes"].up && traffic["writes"].late >= 80
    because: The leader needs one other member for each write. Only the witness is left, 80 ms there and back, with a 20 ms fsync.
