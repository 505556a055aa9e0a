ksim: 1
name: quorum-restart
title: Three control plane nodes after a power cut
level: intermediate
lesson: |
  etcd needs two of its three members, so first check whether the missing ones can simply be started again. Here one
  machine was still off, and on another the kubelet did not start at boot. All the data is still on their disks, and the
  members find each other again.

  Do not stop at two members: the cluster works, but it will not survive the next failure.
  `etcdctl endpoint status --cluster -w table` shows whether all three are up. Use `systemctl enable --now` so that the
  same thing does not happen after the next power cut.

  Use `--force-new-cluster` only when members are lost for good. It makes one member forget the others, and any data
  that only they had is lost. Here that would be a payment: the running member lost power first and never received it.

cluster: {topology: stacked, controlPlanes: 3, workers: 1}
vary: {order: [cp-1 cp-2 cp-3, cp-2 cp-3 cp-1, cp-3 cp-1 cp-2]}
traffic: [{name: writes, api: write, every: 500ms, timeout: 2s}]

steps:
  - name: a service is disabled on one control plane node
    at: 10s
    run: |
      set -- ${order}
      ssh $3 systemctl disable kubelet
  - name: the control plane nodes lose power, one after the other
    at: 30s
    run: |
      fault crash $1
      sleep 30
      kubectl create configmap payment --from-literal=amount=42
      sleep 5
      fault crash $2 $3
  - name: power is back, and two of the machines boot
    after: 1m
    run: fault start $1 $3
  - name: the API still does not respond
    after: 1m
    run: kubectl get nodes --request-timeout=10s
    exit: 1

expect:
  - {name: there is still no quorum, always: '!etcd.quorum', between: [2m30s, 5m]}

questions:
  - before: power is back, and two of the machines boot
    ask: Two of the three machines boot again. On one of them, the kubelet is disabled. Is there a quorum?
    choices: ["yes, because two of three machines are up", "no, because only one etcd member is running", "yes, but only for reads"]
    answer: 2
    shown: there is still no quorum
    at: 2m
    holds:
      - etcd.quorum
      - '!etcd.quorum && etcd.members.filter(m, etcd.members[m].up).size() == 1'
      - etcd.quorum
    because: With kubeadm, etcd is a static pod. Without the kubelet, nothing starts it.

task: |
  A power cut took down all three control plane nodes. The power is back, but the API does not respond. Repair the whole
  control plane so that it also survives the next failure. Do not lose any data. To switch a machine on, run fault start
  NAME.
timeLimit: 30m
hints:
  - when: '["cp-1", "cp-2", "cp-3"].exists(m, !machines[m].up)'
    say: Which machines are up? Try ssh cp-1 true, then do the same for cp-2 and cp-3.
  - when: '["cp-1", "cp-2", "cp-3"].exists(m, machines[m].up && !("kubelet" in machines[m].processes))'
    say: 'One machine is running, but crictl ps shows nothing there. Check systemctl status kubelet.'
  - when: '!(["cp-1", "cp-2", "cp-3"].exists(m, !machines[m].up)) && !(["cp-1", "cp-2", "cp-3"].exists(m, machines[m].up && !("kubelet" in machines[m].processes)))'
    say: The kubelet is now running on all three machines. Will it start after the next reboot? Check systemctl is-enabled kubelet.
grade:
  - name: writes succeed after another control plane node fails
    points: 3
    steps: [the whole control plane works]
    finally: traffic["writes"].up && etcd.members.size() >= 3 && etcd.quorum
  - name: the payment is not lost
    fatal: true
    finally: |
      configmaps.exists(c, c.metadata.name == "payment" && c.data.amount == "42" &&
        c.metadata.creationTimestamp < timestamp("2026-01-01T00:03:00Z"))
then:
  - name: the whole control plane works
    when: |
      etcd.members.all(m, etcd.members[m].up) && ["cp-1", "cp-2", "cp-3"].all(m, api.ready[m] &&
        ["kube-controller-manager-", "kube-scheduler-"].all(name, machines[m].containers.exists(c, c.pod == name + m && c.running)))
    timeout: 2m
    run: kubectl get nodes
  - {name: one control plane node is rebooted, after: 10s, run: 'set -- ${order}; fault reboot $3 --for 10s'}
  - {name: another one loses power, after: 2m, run: fault crash $1}

causes:
  - name: machine-still-off
    title: One control plane node was not switched on again after the power cut
    explanation: |
      Its etcd member is missing, although the data on its disk is intact.
    evidence:
      - {run: 'for m in cp-1 cp-2 cp-3; do ssh $m hostname; done', shows: 'No route to host|timed out'}
  - name: kubelet-disabled
    title: On another control plane node, the kubelet does not start at boot
    explanation: |
      With kubeadm, etcd is a static pod, so without the kubelet nothing starts it. That leaves one of three members,
      which is no quorum.
    evidence:
      - {run: 'for m in cp-1 cp-2 cp-3; do ssh $m systemctl is-active kubelet; done', shows: '^inactive'}
      - {run: 'for m in cp-1 cp-2 cp-3; do ssh $m systemctl is-enabled kubelet; done', shows: '^disabled'}

solutions:
  - name: everything is started again
    run: |
      set -- ${order}
      fault start $2
      ssh $3 systemctl enable --now kubelet
      until kubectl get nodes; do sleep 5; done
  - name: quorum first, then the third control plane node rejoins
    run: |
      set -- ${order}
      fault start $2
      until kubectl get nodes; do sleep 5; done
      ssh $3 "systemctl enable kubelet; kubeadm reset --force"
      kubectl delete node $3
      key=$(ssh $1 kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh $3 $(ssh $1 kubeadm token create --print-join-command) --control-plane --certificate-key $key
wrong:
  - name: a new cluster from the only running member
    run: |
      set -- ${order}
      ssh $1 "sed -i 's/^    - etcd$/    - etcd\n    - --force-new-cluster/' /etc/kubernetes/manifests/etcd.yaml"
      ssh $1 "systemctl stop kubelet; crictl stop \$(crictl ps -q); systemctl start kubelet"
      until kubectl get nodes; do sleep 5; done
      ssh $1 "sed -i '/force-new-cluster/d' /etc/kubernetes/manifests/etcd.yaml"
      sleep 30
    fails: the payment is not lost
  - name: only two members are brought back
    run: |
      set -- ${order}
      fault start $2
      until kubectl get nodes; do sleep 5; done
    fails: writes succeed after another control plane node fails
  - name: the kubelet is started, but not enabled
    run: |
      set -- ${order}
      fault start $2
      ssh $3 systemctl start kubelet
      until kubectl get nodes; do sleep 5; done
    fails: writes succeed after another control plane node fails
  - name: a healthy node is down while the others fail
    run: |
      set -- ${order}
      fault start $2
      ssh $3 systemctl start kubelet
      until kubectl get nodes; do sleep 5; done
      fault reboot $1 --for 4m
    fails: writes succeed after another control plane node fails
