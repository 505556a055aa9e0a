ksim: 1
name: second-master
title: One of two control plane nodes dies; etcd runs on three other machines
level: beginner
claims: [C31, C37, C38]
lesson: |
  This cluster has two control plane nodes, and etcd, the cluster's database, runs on three other machines. When one
  control plane node dies, the load balancer sends requests to the other. That node's controller manager and scheduler
  were on standby. They take over after about 15 s, and from then on lost pods are replaced again. On a worker whose
  kubelet was connected to the dead machine, new pods may start 30 s later, because the kubelet takes up to 45 s to
  notice.

  This works because no etcd member was lost. By default, `kubeadm join --control-plane` puts an etcd member on each
  control plane node, which is called the stacked topology. Two stacked nodes cannot survive the loss of either one,
  because a two-member etcd cluster needs both members.

  In real life, run three stacked control plane nodes, or at least two control plane nodes with etcd on three other
  machines.
duration: 2m
try: [topology=stacked-2]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 2
  etcd: 3
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]

steps:
  - name: only the API server has the addresses of etcd's members
    at: 30s
    run: ssh cp-1 'grep -h 2379 /etc/kubernetes/*.conf /etc/kubernetes/manifests/*'
    output: \A +- --etcd-servers=.*etcd-1.*etcd-2.*etcd-3.*\n?\z
  - name: the control plane node with the active controller manager loses power
    at: 1m
    run: fault crash holder/kube-controller-manager
  - name: both pods are deleted
    after: 1s
    run: kubectl delete pods -l app=web --wait=false
  - name: two new pods are running
    at: 1m50s
    run: kubectl get pods
    output: Running

expect:
  - name: the other controller manager takes over
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m13s, 1m24s]
  - name: two new pods are ready
    eventually: podsOf("web").ready().size() == 2 && podsOf("web").terminating().size() == 0
    again: true
    between: [1m14s, 1m50s]
  - name: the API stays available
    always: api.ready.exists(m, api.ready[m])
    steady: true
  - name: no etcd member is lost with the control plane node
    always: etcd.members.all(m, etcd.members[m].up) && machines.exists(m, !machines[m].up)
    between: [1m1s, 2m]

questions:
  - before: both pods are deleted
    ask: The control plane node with the active controller manager is dead. When are deleted pods replaced?
    choices: [never, immediately, "after about 15 s, by the other control plane node", after a manual failover]
    times: [~, 0s, 15s, ~]
    answer: 3
    shown: the other controller manager takes over
    because: The other controller manager was on standby. It has to wait for the dead leader's Lease to expire.
