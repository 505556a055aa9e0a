ksim: 1
name: force-new-cluster
title: Two of three control plane nodes have burned down, and there is no backup
level: advanced
lesson: |
  The last etcd member has all the data, but no quorum. The only way out is a new cluster, and `--force-new-cluster`
  creates one with just this member. With kubeadm, add the flag to `/etc/kubernetes/manifests/etcd.yaml`. The kubelet
  restarts etcd automatically.

  Remove the flag as soon as etcd responds. While it is set, etcd drops all other members every time it starts. You
  would only notice later, after new control plane nodes have joined: the next reboot would remove them again.

  Before you start, copy `/var/lib/etcd/member/snap/db`, and make sure that the lost machines never come back with their
  old data. Together they would form a quorum of the old cluster.

  A single-member cluster cannot tolerate any failure, so join two new control plane nodes soon.

duration: 8m

cluster: {topology: stacked, controlPlanes: 3, workers: 1}
vary: {order: [cp-1 cp-2 cp-3, cp-2 cp-3 cp-1, cp-3 cp-1 cp-2]}
manifests: ["{apiVersion: v1, kind: ConfigMap, metadata: {name: ledger}, data: {balance: '42'}}"]
traffic: [{name: writes, api: write, every: 500ms, timeout: 2s}]

steps:
  - name: two control plane nodes burn down
    at: 1m
    run: |
      set -- ${order}
      fault lose-disk $2 $3
      fault crash $2 $3
  - name: no write succeeds
    after: 1m
    run: kubectl create configmap note --request-timeout=10s
    exit: 1

expect:
  - {name: one of three members is not a quorum, always: '!etcd.quorum', between: [1m5s, 4m]}

questions:
  - before: two control plane nodes burn down
    ask: Two of three control plane nodes burn down. The third has all the data. What can still be written?
    choices: [everything, "nothing, for 5 minutes", "nothing, until somebody intervenes"]
    answer: 3
    shown: one of three members is not a quorum
    at: 6m
    holds:
      - traffic["writes"].up
      - traffic["writes"].up
      - '!traffic["writes"].up'
    because: A write needs two of the three members. Even removing the lost members from the member list is a write.

task: |
  Two control plane nodes have burned down and will never come back. There is no backup. Find the remaining control
  plane node, and get the cluster working again with that node alone. New machines will join later, and must stay
  members when it reboots. Do not lose any data.
timeLimit: 30m
hints:
  - when: '!etcd.quorum'
    say: Which control plane node responds? Try ssh cp-1 true, then do the same for cp-2 and cp-3.
  - when: '!etcd.quorum'
    say: "The lost members cannot be removed without a quorum. etcd has a flag for this situation: see etcd --help."
  - when: '!etcd.quorum'
    say: etcd's flags are in /etc/kubernetes/manifests/etcd.yaml on the surviving machine. The kubelet restarts etcd when the file changes.
  - when: 'etcd.quorum'
    say: etcd is working again. Does /etc/kubernetes/manifests/etcd.yaml still have a flag that was only needed once?
grade:
  - {name: the cluster accepts writes, points: 2, always: 'traffic["writes"].up', between: [20s, 1m]}
  - name: a new control plane node is still a member after a reboot
    points: 3
    steps: [the whole control plane works, a new machine joins as a control plane node]
    finally: etcd.members.size() > 1 && etcd.quorum
  - name: the ledger is not lost
    fatal: true
    finally: |
      configmaps.exists(c, c.metadata.name == "ledger" && c.data.balance == "42" &&
        c.metadata.creationTimestamp < timestamp("2026-01-01T00:02:00Z"))
then:
  - name: the whole control plane works # otherwise the new machine would bring what is missing
    when: leaders("kube-controller-manager").size() > 0 && leaders("kube-scheduler").size() > 0
    timeout: 6m # after many failures, the kubelet waits five minutes before it restarts a container
    run: ":"
  - name: a new machine joins as a control plane node
    after: 1m
    run: |
      set -- ${order}
      if ! ssh $2 true 2>/dev/null; then fault start $2; fi
      until ssh $2 true 2>/dev/null; do sleep 2; done
      if ! ssh $2 test -e /etc/kubernetes/admin.conf; then
        kubectl delete node $2 $3 --ignore-not-found
        key=$(ssh $1 kubeadm init phase upload-certs --upload-certs 2>/dev/null | tail -1)
        ssh $2 $(ssh $1 kubeadm token create --print-join-command 2>/dev/null) --control-plane --certificate-key $key | grep joined
      fi
  - name: the first control plane node is rebooted
    after: 30s
    run: fault reboot $1 --for 10s

causes:
  - name: quorum-lost-for-good
    title: Two of the three etcd members are gone for good
    explanation: |
      The last member has all the data, but one of three is no quorum. It can neither serve requests nor remove the
      other two.
    evidence:
      - {run: 'for m in cp-1 cp-2 cp-3; do ssh $m hostname; done', shows: 'No route to host|timed out'}
      - run: 'for m in cp-1 cp-2 cp-3; do ssh $m ''crictl logs --tail 20 $(crictl ps -a -q --name etcd | head -1)''; done'
        shows: 'waiting for ReadIndex response took too long|is starting a new election'

solutions:
  - name: the flag is added, then removed
    run: |
      set -- ${order}
      ssh $1
      cp /var/lib/etcd/member/snap/db /root/
      sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /etc/kubernetes/manifests/etcd.yaml
      until kubectl get nodes; do sleep 5; done
      sed -i '/force-new-cluster/d' /etc/kubernetes/manifests/etcd.yaml
      sleep 30
      until kubectl get nodes; do sleep 5; done
  - name: its database is restored as a single-member cluster
    run: |
      set -- ${order}
      ssh $1
      mkdir /root/stopped
      mv /etc/kubernetes/manifests/*.yaml /root/stopped/
      while crictl ps | grep -q -e etcd -e kube-apiserver; do sleep 1; done
      mv /var/lib/etcd /root/etcd-old
      etcdutl snapshot restore /root/etcd-old/member/snap/db --skip-hash-check --data-dir /var/lib/etcd --name $(hostname) --initial-cluster $(hostname)=https://$(hostname):2380 --initial-advertise-peer-urls https://$(hostname):2380
      mv /root/stopped/*.yaml /etc/kubernetes/manifests/
      until kubectl get nodes; do sleep 5; done
wrong:
  - name: the flag is left in place
    run: |
      set -- ${order}
      ssh $1 "sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /etc/kubernetes/manifests/etcd.yaml"
      until kubectl get nodes; do sleep 5; done
    fails: a new control plane node is still a member after a reboot
  - name: only etcd and the API server are started again
    run: |
      set -- ${order}
      ssh $1 "mv /etc/kubernetes/manifests/*.yaml /root/; sleep 30"
      ssh $1 "sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /root/etcd.yaml"
      ssh $1 mv /root/etcd.yaml /root/kube-apiserver.yaml /etc/kubernetes/manifests/
      until kubectl get nodes; do sleep 5; done
      ssh $1 sed -i /force-new-cluster/d /etc/kubernetes/manifests/etcd.yaml
    fails: a new control plane node is still a member after a reboot
  - name: etcd starts from scratch
    run: |
      set -- ${order}
      ssh $1 "mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 10; rm -rf /var/lib/etcd/member"
      ssh $1 "sed -i 's/initial-cluster=.*/initial-cluster=$1=https:\/\/$1:2380/; s/cluster-state=existing/cluster-state=new/' /root/etcd.yaml; mv /root/etcd.yaml /etc/kubernetes/manifests/"
      sleep 60
      kubectl create configmap ledger --from-literal=balance=42
    fails: the ledger is not lost
