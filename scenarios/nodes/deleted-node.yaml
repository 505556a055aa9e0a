ksim: 1
name: deleted-node
title: Somebody deletes a running node from the API
level: intermediate
lesson: |
  `kubectl delete node` removes the Node object, not the machine. But it is not harmless. Once the node has been missing
  for 40 s, the pod garbage collector deletes its pods. It ignores PodDisruptionBudgets, and gives the pods no grace
  period. Their controllers create new ones elsewhere.

  The kubelet on the machine keeps running, but it registers its node only once, when it starts. So the worker stays
  missing until somebody restarts the kubelet: `systemctl restart kubelet`. Then it comes back empty, and without the
  labels and taints that were set by hand.

  Delete a node only to take its machine out of the cluster for good, and drain it first.
duration: 6m
try: [workers=1]

cluster:
  topology: single
  workers: 3

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 3
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28

steps:
  - name: the node worker-1 is deleted
    at: 1m
    run: kubectl delete node worker-1
  - name: it is still missing, and its pod was replaced
    at: 3m
    run: kubectl get nodes,pods -o wide
  - name: the kubelet on worker-1 is restarted
    at: 4m
    run: ssh worker-1 systemctl restart kubelet
  - name: the node is back
    after: 30s
    run: kubectl get nodes

expect:
  - name: its pod is deleted a minute later and replaced
    eventually: podsOf("web").filter(p, p.spec.nodeName != "worker-1").ready().size() == 3
    between: [1m38s, 2m5s]
  - name: the node does not come back by itself
    always: '!("worker-1" in nodes)'
    between: [1m1s, 4m]
  - name: the node returns when its kubelet restarts
    eventually: '"worker-1" in nodes && nodes["worker-1"].ready == "True"'
    again: true
    between: [4m, 4m15s]

questions:
  - before: the node worker-1 is deleted
    ask: |
      worker-1 is healthy, and somebody runs kubectl delete node worker-1 by mistake. What happens to its pods?
    choices:
      - they keep running, and the node registers itself again
      - they are deleted after about a minute and replaced elsewhere
      - they are deleted after almost six minutes and replaced elsewhere
    answer: 2
    shown: its pod is deleted a minute later and replaced
    at: 2m
    holds:
      - '"worker-1" in nodes'
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 3
      - podsOf("web").filter(p, p.spec.nodeName != "worker-1").size() == 2
    because: |
      The pod garbage collector waits 40 s for the node to come back. The kubelet does not register it a second time.
