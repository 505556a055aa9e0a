ksim: 1
name: two-managers
title: Something goes wrong whenever a Deployment is created
level: intermediate
claims: [C35]
lesson: |
  Every control plane node runs a controller manager, but only one of them should be active: the one that wins the
  leader election and holds the Lease `kube-controller-manager` in `kube-system`. With `--leader-elect=false`, they
  ignore the Lease and are all active at the same time. Each sees that four pods are missing, and each creates four.

  Remove the flag on every control plane node; the default is `true`. If you miss one, its controller manager stays
  active alongside the Lease holder.

  Running only one controller manager is not a solution: if its machine fails, lost pods are not replaced.

  `kubectl describe lease -n kube-system` shows who holds each Lease and when it was last renewed. If that was a long
  time ago, check the flags.

cluster: {topology: stacked, controlPlanes: 3, workers: 2}
vary: {app: [shop, blog, wiki]}

steps:
  - name: somebody disables leader election on all control plane nodes
    at: 10s
    run: |
      for m in cp-1 cp-2 cp-3; do
        ssh $m "sed -i s/leader-elect=true/leader-elect=false/ /etc/kubernetes/manifests/kube-controller-manager.yaml"
      done
  - name: an application with four pods is created
    at: 2m
    run: |
      kubectl create deployment ${app} --image=nginx:1.28 --replicas=4
      sleep 10
      kubectl get events | grep 'Created pod'

expect:
  - name: all three controller managers are active at the same time
    always: leaders("kube-controller-manager").size() == 3
    between: [1m30s, 4m]
  - name: more pods are created than requested
    eventually: podsOf("${app}").size() > 4
    between: [2m, 2m1s]

questions:
  - before: an application with four pods is created
    ask: Three controller managers are active at the same time. You ask for four pods. How many are created?
    choices: [four, "more than four, and some are then deleted", none]
    answer: 2
    shown: more pods are created than requested
    at: 20s
    holds:
      - events.filter(e, e.reason == "SuccessfulCreate" && e.involvedObject.name.startsWith("${app}")).size() == 4
      - events.filter(e, e.reason == "SuccessfulCreate" && e.involvedObject.name.startsWith("${app}")).size() > 4
      - events.filter(e, e.reason == "SuccessfulCreate" && e.involvedObject.name.startsWith("${app}")).size() == 0
    because: Each of them sees that four pods are missing, and creates four. Then each sees too many.

task: |
  When a Deployment is created, too many pods appear, and some of them disappear right away. Find the cause and fix it.
  Deployments must keep working when one of the control plane nodes fails, and each must keep its controller manager.
timeLimit: 30m
hints:
  - when: 'leaders("kube-controller-manager").size() > 1'
    say: Which control plane component creates the pods for a ReplicaSet? How many instances should be active at a time?
  - when: 'leaders("kube-controller-manager").size() > 1'
    say: Run kubectl describe lease -n kube-system. Which Lease has not been renewed for a while?
  - when: 'leaders("kube-controller-manager").size() > 1'
    say: Compare the controller manager's flags with the scheduler's, in /etc/kubernetes/manifests on each control plane node.
  - when: '["cp-1", "cp-2", "cp-3"].exists(m, !("kube-controller-manager" in machines[m].processes))'
    say: 'A controller manager is missing on one of the control plane nodes. Who takes over when the active one fails?'
grade:
  - name: one controller manager is active, and two are on standby
    points: 3
    always: |
      leaders("kube-controller-manager").size() == 1 &&
        ["cp-1", "cp-2", "cp-3"].all(m, "kube-controller-manager" in machines[m].processes)
    between: [45s, 1m29s]
  - name: exactly the requested number of pods is created
    points: 1
    always: podsOf("orders").size() == 6 && leaders("kube-controller-manager").size() == 1
    between: [1m5s, 1m30s]
  - name: a Deployment gets its pods after a control plane node fails
    points: 3
    steps: [the control plane node with the active controller manager fails, another Deployment is created]
    finally: podsOf("late").ready().size() == 2 && leaders("kube-controller-manager").size() == 1
then:
  - {name: a Deployment is created, after: 1m, run: "kubectl create deployment orders --image=nginx:1.28 --replicas=6"}
  - name: the control plane node with the active controller manager fails
    after: 30s
    run: fault crash holder/kube-controller-manager
  - {name: another Deployment is created, after: 1m, run: "kubectl create deployment late --image=nginx:1.28 --replicas=2"}

causes:
  - name: leader-election-off
    title: All three controller managers run with --leader-elect=false
    explanation: |
      They ignore the Lease, so all three are active. Each sees the same missing pods and creates them, and then each
      deletes the surplus.
    evidence:
      - {run: 'kubectl get events', shows: 'Deleted pod: ${app}-'}
      - {run: 'ssh cp-1 grep leader-elect /etc/kubernetes/manifests/kube-controller-manager.yaml', shows: '--leader-elect=false'}

solutions:
  - name: leader election is re-enabled
    run: |
      for m in cp-1 cp-2 cp-3; do
        ssh $m "sed -i s/leader-elect=false/leader-elect=true/ /etc/kubernetes/manifests/kube-controller-manager.yaml"
      done
      sleep 60
  - name: kubeadm regenerates the manifests
    run: |
      for m in cp-1 cp-2 cp-3; do ssh $m kubeadm init phase control-plane controller-manager; done
      sleep 60
wrong:
  - name: two are repaired, and the third is removed
    run: |
      for m in cp-1 cp-2; do ssh $m "sed -i /leader-elect=false/d /etc/kubernetes/manifests/kube-controller-manager.yaml"; done
      ssh cp-3 rm /etc/kubernetes/manifests/kube-controller-manager.yaml
      sleep 60
    fails: one controller manager is active, and two are on standby
  - name: one control plane node is missed
    run: |
      for m in cp-1 cp-2; do ssh $m "sed -i /leader-elect=false/d /etc/kubernetes/manifests/kube-controller-manager.yaml"; done
      sleep 60
    fails: one controller manager is active, and two are on standby
  - name: only one is left
    run: |
      for m in cp-2 cp-3; do ssh $m mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/; done
      sleep 60
    fails: a Deployment gets its pods after a control plane node fails
  - name: only one is left, and the Lease names another one
    run: |
      for m in cp-2 cp-3; do ssh $m mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/; done
      sleep 60
      kubectl patch lease kube-controller-manager -n kube-system --type=merge -p '{"spec": {"holderIdentity": "cp-2_1"}}'
    fails: a Deployment gets its pods after a control plane node fails
