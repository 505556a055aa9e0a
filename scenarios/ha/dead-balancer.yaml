ksim: 1
name: dead-balancer
title: The load balancer is down, but the control plane nodes are fine
level: intermediate
lesson: |
  The control plane nodes do not need the load balancer, and neither does etcd. `kubectl` and the workers do, because
  their kubeconfig files point to it. So the control plane is working but unreachable, and from its point of view every
  worker is dead. After 50 + 300 seconds, the workers' pods are marked for deletion. They are stopped when the load
  balancer comes back.

  However, you can also reach each API server directly. On each worker, replace the load balancer's address in
  `/etc/kubernetes/kubelet.conf` with a control plane node's address, and restart the kubelet. Heartbeats then arrive
  again, and no pod is evicted.

  You can also prevent the eviction by stopping the controller managers. But then nothing marks the pods as ready again
  when the load balancer is back, and the application stays down until a controller manager is running.

  With two load balancers that share a virtual IP, none of this happens.
duration: 4m

cluster: {topology: stacked, controlPlanes: 3, workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 6
      selector: {matchLabels: {app: shop}}
      template:
        metadata:
          labels: {app: shop}
          annotations: {container.ksim.dev/shop: "starts=30s ports=80"}
        spec: {containers: [{name: shop, image: "shop:1.4", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
traffic:
  - {name: users, service: shop, every: 200ms, timeout: 1s, from: worker-1}

steps:
  - {name: the load balancer burns down, at: 1m, run: fault crash lb-1}
  - {name: kubectl gets no response, at: 2m, run: kubectl get nodes, exit: 1}
  - name: an API server says that the workers are NotReady
    after: 0s
    run: kubectl --server https://cp-1:6443 get nodes

expect:
  - name: every API server is ready
    always: 'api.ready.all(m, api.ready[m])'
    steady: true
  - name: the workers become NotReady
    eventually: '["worker-1", "worker-2", "worker-3"].all(w, nodes[w].ready == "Unknown")'
    between: [1m40s, 2m5s]

questions:
  - before: the load balancer burns down
    ask: >-
      Only the load balancer dies; all nodes are fine. Two minutes later, you run kubectl get nodes directly against an
      API server. What does it show?
    choices: [all nodes are Ready, the workers are NotReady, all nodes are NotReady]
    answer: 2
    shown: the workers become NotReady
    at: 2m
    holds:
      - nodes.all(n, nodes[n].ready == "True")
      - nodes.all(n, (nodes[n].ready == "Unknown") == n.startsWith("worker"))
      - nodes.all(n, nodes[n].ready == "Unknown")
    because: The workers' heartbeats go through the load balancer. Since v1.33, kubelets on control plane nodes use their local API server.

task: |
  The load balancer lb-1 has burned down. A new one arrives in ten minutes. Until then, do not touch lb-1. The shop must
  stay available, both now and when the new load balancer is in place.
timeLimit: 4m
hints:
  - 'kubectl connects to lb-1, even on a control plane node. kubectl --server https://cp-1:6443 connects to an API server directly.'
  - when: '["worker-1", "worker-2", "worker-3"].exists(w, nodes[w].ready != "True")'
    say: >-
      Because no heartbeats arrive, the workers' pods are marked for deletion after five minutes. Where do the kubelets
      send their heartbeats?
  - when: '["worker-1", "worker-2", "worker-3"].exists(w, nodes[w].ready != "True")'
    say: 'On each worker, /etc/kubernetes/kubelet.conf contains the server''s address. Any API server will do.'
grade:
  - {name: the shop stays available, points: 3, always: 'traffic["users"].longestOutage < duration("5s")'}
  - {name: the shop can scale up in the end, fatal: true, steps: [the shop is scaled up], finally: podsOf("shop").serving("shop").size() >= 8}
harm:
  - {name: lb-1 is not touched, fatal: true, always: '!machines["lb-1"].up'}
  - {name: the shop stays available while you work, points: 1, always: 'traffic["users"].longestOutage < duration("5s")'}
pass: 80% # an outage does not pass
then:
  - {name: the new load balancer is in place, after: 10m, run: fault start lb-1}
  - name: the shop is scaled up
    after: 2m
    run: |
      replicas=$(kubectl get deployment shop -o jsonpath='{.spec.replicas}')
      kubectl scale deployment shop --replicas=$((replicas + 2))
      kubectl rollout status deployment shop --timeout=2m

causes:
  - name: load-balancer-down
    title: The workers' kubelets reach the API only through lb-1, which is down
    explanation: |
      The control plane works, but gets no heartbeats from the workers. After five more minutes it marks their pods for
      deletion, and the kubelets stop them all as soon as they reach the API again.
    evidence:
      - {run: 'kubectl --server https://cp-1:6443 get nodes', shows: '^worker-[0-9] +NotReady'}
      - {run: 'ssh worker-1 grep server: /etc/kubernetes/kubelet.conf', shows: 'server: https://lb-1'}

solutions:
  - name: the kubelets use a control plane node's address
    run: |
      for w in worker-1 worker-2 worker-3; do
        ssh $w "sed -i s/lb-1/cp-1/ /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
      done
wrong:
  - {name: nothing is done, run: kubectl get nodes, fails: the shop stays available}
  - name: the controller managers are stopped
    run: |
      for m in cp-1 cp-2 cp-3; do
        ssh $m "mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/"
      done
    fails: the shop stays available
  - {name: lb-1 is switched on, run: fault start lb-1, fails: lb-1 is not touched}
  - name: the workers are disconnected for good
    run: |
      for w in worker-1 worker-2 worker-3; do ssh $w systemctl disable --now kubelet kube-proxy; done
    fails: the shop can scale up in the end
  - name: the shop's containers are restarted, too
    run: |
      for w in worker-1 worker-2 worker-3; do
        ssh $w 'sed -i s/lb-1/cp-1/ /etc/kubernetes/kubelet.conf; systemctl restart kubelet; crictl stop $(crictl ps -q --name shop)'
      done
    fails: the shop stays available while you work
