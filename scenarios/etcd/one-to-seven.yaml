ksim: 1
name: one-to-seven
title: "From seven etcd members down to one: how many can fail?"
level: beginner
claims: [C44, C46, C49]
lesson: |
  etcd needs more than half of its members for every decision. This majority is called the quorum: 4 of 7, 3 of 5 and 2
  of 3, but also 4 of 6, 3 of 4 and 2 of 2. The cluster can afford to lose the rest.

  So an even number brings no benefit. Four members tolerate one failure, just as three do, and there is one more member
  that can fail. Two members tolerate no failure at all. It takes at least three to tolerate one.

  The quorum is based on all members in the member list, not just the live ones. A dead member still counts until you
  remove it with `etcdctl member remove`.

  In real life, run three members. Run five if you need to tolerate a failure while another member is down for
  maintenance. Seven members slow down every write and are rarely worth it.
duration: 8m

cluster:
  kubernetes: v1.36
  install: systemd
  topology: external
  controlPlanes: 1
  etcd: 7
  workers: 0

files:
  admin:
    how-many-may-die: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      echo "MEMBERS   QUORUM   MAY DIE"
      for (( members = 7; members > 0; members-- )); do
        last=https://etcd-$members:2379

        # One after another loses power, until nothing can be written.
        for (( dead = 1; dead < members; dead++ )); do
          fault crash etcd-$dead
          sleep 5
          etcdctl --endpoints $last put key value >/dev/null 2>&1 || break
        done
        printf '%-9s %-8s %s\n' $members $((members - dead + 1)) $((dead - 1))

        # All come back, and the last one leaves the cluster.
        for (( m = 1; m < members; m++ )); do fault start etcd-$m 2>/dev/null; done
        id=$(etcdctl --endpoints $last member list --consistency=s | grep etcd-$members, | cut -d, -f1)
        until [ $members = 1 ] || etcdctl --endpoints https://etcd-1:2379 member remove $id >/dev/null 2>&1; do sleep 5; done
      done

steps:
  - name: the control plane is switched off, leaving only etcd
    at: 5s
    run: fault crash cp-1
  - name: at each cluster size from seven to one, members lose power one by one
    at: 10s
    run: bash how-many-may-die
    output: |-
      7 +4 +3
      6 +4 +2
      5 +3 +2
      4 +3 +1
      3 +2 +1
      2 +2 +0
      1 +1 +0

expect:
  - name: more than half of the members is always enough, and half never is
    always: etcd.quorum == (2 * etcd.members.filter(m, etcd.members[m].up).size() > etcd.members.size())
    steady: true
  - name: three members survive the loss of one
    eventually: etcd.members.size() == 3 && etcd.members.filter(m, etcd.members[m].up).size() == 2 && etcd.quorum
  - name: four members do not survive the loss of two
    eventually: etcd.members.size() == 4 && etcd.members.filter(m, etcd.members[m].up).size() == 2 && !etcd.quorum

questions:
  - before: at each cluster size from seven to one, members lose power one by one
    ask: How many of four etcd members can fail without stopping the cluster?
    choices: [none, one, two, three]
    answer: 2
    shown: four members do not survive the loss of two
    at: 2m59s
    holds:
      - etcd.members.size() == 4 && etcd.members.filter(m, etcd.members[m].up).size() == 3 && !etcd.quorum
      - etcd.members.size() == 4 && etcd.members.filter(m, etcd.members[m].up).size() == 2 && !etcd.quorum
      - etcd.members.size() == 4 && etcd.members.filter(m, etcd.members[m].up).size() == 2 && etcd.quorum
      - etcd.members.size() == 4 && etcd.members.filter(m, etcd.members[m].up).size() == 1 && etcd.quorum
    because: The quorum of four members is three, so they tolerate one failure, just as three members do.

stage:
  steps:
    - {step: fault/etcd-2, lesson: false}
    - {step: fault/etcd-3, lesson: false}
    - {step: fault/etcd-4, lesson: false}
    - {step: switched-on/etcd-1, lesson: false}
    - step: member-removed/etcd-5
      lesson: true
      sentence: After the rounds with seven, six and five members, four are left.
    - {step: fault/etcd-1/3, lesson: true}
    - {step: elected/2, lesson: true}
    - {step: fault/etcd-2/4, lesson: true}
    - {step: quorum-lost/4, lesson: true}
