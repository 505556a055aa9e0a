ksim: 1
name: scheduler-silent
title: A new pod stays Pending, and no event says why
level: beginner
claims: [C30]
lesson: |
  When no node fits a pod, the scheduler says so: `kubectl describe pod` shows an event such as
  `0/3 nodes are available`. Here there is no event at all, and that is the clue: the scheduler itself is not running.

  The scheduler chooses a node for each new pod. Without it new pods stay Pending, and nothing else looks wrong: the API
  responds, all nodes are Ready, and pods that already have a node keep running. You may not notice this until a pod has
  to be replaced.

  To check the scheduler, use `kubectl get pods -n kube-system`, and
  `kubectl get lease kube-scheduler -n kube-system -o yaml`: its `renewTime` no longer changes. Check the controller
  manager in the same way if a new Deployment gets no pods at all, and no events.
duration: 4m

cluster:
  kubernetes: v1.36
  topology: single
  workers: 2

steps:
  - name: the scheduler's manifest is moved away and forgotten
    at: 30s
    run: ssh cp-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/
  - name: an application is installed
    at: 1m
    run: kubectl create deployment shop --image shop:1 
  - name: a minute later no event explains it
    at: 2m
    run: |
      kubectl get pods
      kubectl describe pod -l app=shop | grep Events
    output: 'Events: +<none>'
  - name: the scheduler is back
    at: 3m
    run: ssh cp-1 mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/

expect:
  - name: the new pod is Pending
    always: podsOf("shop").pending().size() == 1
    between: [1m2s, 3m]
  - name: all nodes are Ready all the time
    always: nodes.all(n, nodes[n].ready == "True")
    steady: true
  - name: the pod starts once the scheduler is back
    eventually: podsOf("shop").ready().size() == 1
    between: [3m, 4m]

questions:
  - before: a minute later no event explains it
    ask: A new pod has been Pending for a minute, and kubectl describe shows no events. What is wrong?
    choices: [no node has enough memory, the image cannot be pulled, the kubelets are not running, the scheduler is not running]
    answer: 4
    shown: the pod starts once the scheduler is back
    at: 0s
    holds:
      - events.exists(e, e.reason == "FailedScheduling")
      - podsOf("shop").exists(p, has(p.status.containerStatuses))
      - nodes.exists(n, nodes[n].ready != "True")
      - leaders("kube-scheduler").size() == 0
    because: |
      A scheduler that finds no node explains why in an event. Without an event, no scheduler has looked at the pod.
