# With a proxy on each node, a worker that has lost its disk joins again through it, kube-proxy of the add-ons uses it,
# and neither needs cp-1. The proxy serves nobody else.
# also: proxy=haproxy
# also: proxy=k3s
ksim: 1
name: local-proxy-join
params: {proxy: nginx}
duration: 4m
cluster: {controlPlanes: 3, workers: 2, addons: true, loadBalancer: {kind: per-node, proxy: "${proxy}"}}
traffic:
  - {name: heartbeats, api: heartbeat}
steps:
  - {run: kubectl -n kube-system get configmap kube-proxy -o yaml, output: 'server: https://127.0.0.1:6443'}
  - {run: 'kubectl --server https://worker-2:6443 get nodes', exit: 1}
  - {run: fault crash worker-1; fault lose-disk worker-1; fault start worker-1; kubectl delete node worker-1; sleep 35}
  - run: |
      join=$(ssh cp-1 kubeadm token create --print-join-command | sed s/cp-1:6443/127.0.0.1:6443/)
      ssh worker-1 "kubeadm reset --force; $join"
  - {at: 90s, run: fault crash cp-1}
expect:
  - {name: both workers are in touch, finally: 'traffic["heartbeats"].up && ["worker-1", "worker-2"].all(n, nodes[n].ready == "True")'}
