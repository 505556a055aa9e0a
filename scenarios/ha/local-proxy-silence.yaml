ksim: 1
name: local-proxy-silence
title: One API server is cut off, and healthy workers become NotReady in spite of their proxies
level: advanced
lesson: |
  A proxy chooses a server when a connection is opened, and a kubelet keeps its connection for days. If that server
  goes silent, the connection stays open, and every heartbeat on it is lost. The kubelet gives the connection up after
  45 s: 30 s of silence, and 15 s without an answer to a ping. Only then can the proxy choose another server.

  Up to Kubernetes v1.31 a node is NotReady after 40 s without a heartbeat, so healthy workers become NotReady for a
  moment, and their pods drop out of their Services. v1.32 raised `--node-monitor-grace-period` to 50 s for this reason:
  try `--set kubernetes=v1.36`. The heartbeats are still missing then, but they mostly return in time.

  The other proxies do no better (`--set proxy=haproxy`, `--set proxy=k3s`). haproxy keeps the connections to a server
  that fails its checks. The agent of k3s closes them, but needs up to 60 s to notice a silent server.

  Requests from outside show nothing of this. In real life, watch the age of the Leases in `kube-node-lease`, too.
params: {kubernetes: v1.31, proxy: nginx}
duration: 2m
try: [kubernetes=v1.36]

cluster:
  kubernetes: ${kubernetes}
  controlPlanes: 3
  workers: 6
  loadBalancer: {kind: per-node, proxy: "${proxy}"}

traffic:
  - {name: outside, api: read}
  - {name: heartbeats, api: heartbeat}

steps:
  - name: the workers can no longer reach cp-1
    at: 20s
    run: fault partition cp-1 role/worker

expect:
  - name: heartbeats are missing for about 45 s
    finally: traffic["heartbeats"].failed >= 28 && traffic["heartbeats"].up
  - name: a healthy worker becomes NotReady
    eventually: nodes.exists(n, nodes[n].ready == "Unknown")
    between: [50s, 1m10s]
  - name: the workers recover by themselves
    finally: nodes.all(n, nodes[n].ready == "True")
    steady: true
  - name: requests from outside show nothing
    finally: traffic["outside"].failed == 0
    steady: true

questions:
  - before: the workers can no longer reach cp-1
    ask: Each worker has a proxy that knows all three API servers. Packets between the workers and cp-1 are lost. What becomes of the heartbeats of kubelets that were connected to cp-1?
    choices: [they go to another server at once, they are missing for about 45 seconds, they are missing until cp-1 is back]
    answer: 2
    shown: heartbeats are missing for about 45 s
    at: 1m30s
    holds:
      - traffic["heartbeats"].failed == 0
      - traffic["heartbeats"].failed > 0 && traffic["heartbeats"].up
      - '!traffic["heartbeats"].up'
    because: The proxy does not move an existing connection. The kubelet gives it up after 30 s of silence and 15 s without an answer to its ping.
