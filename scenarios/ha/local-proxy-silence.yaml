ksim: 1
name: local-proxy-silence
title: One API server is cut off, and healthy workers become NotReady despite their proxies
level: advanced
lesson: |
  A proxy picks a server when a connection is opened, and a kubelet keeps its connection open for days. If that server
  goes silent, the connection stays open, and every heartbeat sent over it is lost. The kubelet drops the connection
  after 45 s: 30 s of silence, then 15 s without a reply to a ping. Only then can the proxy pick another server.

  Up to Kubernetes v1.31, a node becomes NotReady after 40 s without a heartbeat, so healthy workers briefly become
  NotReady and their pods drop out of their Services. This is why v1.32 raised `--node-monitor-grace-period` to 50 s:
  try `--set kubernetes=v1.36`. Heartbeats are still lost, but they usually resume in time.

  The other proxies do no better (`--set proxy=haproxy`, `--set proxy=k3s`). haproxy keeps existing connections to a
  server that fails its health checks. The k3s agent closes them, but takes up to 60 s to notice a silent server.

  Requests from outside the cluster reveal none of this. In real life, also monitor the age of the Leases in
  `kube-node-lease`.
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
  - name: heartbeats are lost for about 45 s
    finally: traffic["heartbeats"].failed >= 28 && traffic["heartbeats"].up
  - name: a healthy worker becomes NotReady
    eventually: nodes.exists(n, nodes[n].ready == "Unknown")
    between: [50s, 1m10s]
  - name: the workers recover on their own
    finally: nodes.all(n, nodes[n].ready == "True")
    steady: true
  - name: requests from outside are unaffected
    finally: traffic["outside"].failed == 0
    steady: true

questions:
  - before: the workers can no longer reach cp-1
    ask: >-
      Each worker has a proxy in front of all three API servers. Packets between the workers and cp-1 are dropped. What
      happens to the heartbeats of kubelets that were connected to cp-1?
    choices: [they go to another server immediately, they are lost for about 45 seconds, they are lost until cp-1 is back]
    answer: 2
    shown: heartbeats are lost for about 45 s
    at: 1m30s
    holds:
      - traffic["heartbeats"].failed == 0
      - traffic["heartbeats"].failed > 0 && traffic["heartbeats"].up
      - '!traffic["heartbeats"].up'
    because: >-
      The proxy does not move an existing connection. The kubelet drops it after 30 s of silence and 15 s without a
      reply to its ping.

stage:
  steps:
    - step: recovered/heartbeats
      reason: About 45 s after the cut, the silent connection is given up, and the new one leads to another API server.
    - step: shown/heartbeats-are-lost-for-about-45-s
      reason: That is longer than the 40 s after which a node of this release becomes NotReady.
