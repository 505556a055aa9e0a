ksim: 1
name: member-add-to-one
title: A second etcd member is added, and has not started yet
level: advanced
claims: [C44, C45]
lesson: |
  `etcdctl member add` does not start a member. It only adds it to the list, and from then on the new member counts.
  With two members, the quorum (a majority) is two, and only one is running: etcd stops, and with it the API.

  It resumes when the second member joins. If that fails, here because of a wrong address, you cannot undo the change:
  `member remove` is a write, too, and needs a quorum.

  The solution is `--force-new-cluster`: etcd forgets all other members, and keeps its data. Remove the flag afterwards.

  It is better to add a member as a learner, with `--learner` (etcd 3.4 and later): it counts only after it has all the
  data and you have promoted it. `kubeadm join` has done this since v1.29.
duration: 9m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 1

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
  - name: a second member is added, with the wrong address
    at: 1m
    run: |
      . ./etcd.env
      etcdctl member add second --peer-urls=https://10.9.9.9:2380
    output: Member .* added to cluster
  - name: it cannot be removed
    at: 2m
    run: |
      id=$(etcdctl member list --consistency=s | grep unstarted | cut -d, -f1)
      etcdctl member remove $id
    exit: 1
  - name: the running member is restarted as a single-member cluster
    at: 3m
    on: cp-1
    run: sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /etc/kubernetes/manifests/etcd.yaml
  - name: the flag is removed
    when: traffic["writes"].up
    on: cp-1
    run: sed -i '/force-new-cluster/d' /etc/kubernetes/manifests/etcd.yaml

expect:
  - name: adding the member breaks quorum
    eventually: '!etcd.quorum'
    between: [1m, 1m2s]
  - name: nothing can be written
    always: '!traffic["writes"].up'
    between: [1m10s, 3m]
  - name: in the end etcd is a single-member cluster again
    finally: etcd.quorum && etcd.members.size() == 1 && traffic["writes"].up && traffic["writes"].failed > 100

questions:
  - before: a second member is added, with the wrong address
    ask: A cluster has one etcd member. A second one is added with etcdctl member add, and has not started yet. What happens?
    choices: ["etcd stops, and nothing can be written", "etcd continues as before until the new member starts", "etcd continues, but logs a warning"]
    answer: 1
    shown: nothing can be written
    at: 50s
    holds:
      - '!traffic["writes"].up'
      - traffic["writes"].up
      - traffic["writes"].up
    because: |
      The new member counts at once, and with two members the quorum is two.
  - before: it cannot be removed
    ask: Can you undo this with etcdctl member remove?
    choices: ["yes", "no"]
    answer: 2
    shown: nothing can be written
    at: 30s
    holds:
      - etcd.members.size() == 1
      - etcd.members.size() == 2
    because: |
      Removing a member is a write, too, and needs the quorum that was just lost.
