ksim: 1
name: Ten Mistakes
level: hard
claims: [C1, C02]
bogus: 1
seed: -4
duration: 12 parsecs
params: {x: 1, x: 2}
cluster:
  kubernetes: v1.99
  install: rancher
  topology: ring
  controlPlanes: many
  etcd: 3
  workers: -2
  zones: a
  loadBalancer: {check: /foo, inter: 0s, fall: 0}
  network: {latency: -1ms, loss: 200%}
  disk: {fsinc: 1ms}
  flags:
    kube-controller-manager: {node-monitor-grace-perod: 40s}
    kube-magic: {a: b}
    kubelet: {node-status-update-frequency: soon}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: lots
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: P_od}
    spec: {contaners: []}
  - |
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {name: i}
  - nosuch.yaml
  - ../../../secret.txt
files:
  nobody: {a: b}
  admin: {b: {from: ../x}}
traffic:
  - {name: web, service: web, every: 100ms}
  - {name: w, api: write, every: 0s}
  - {name: w, api: delete}
steps:
  - {name: a, at: 1m, after: 2m, run: fault crash worker-9}
  - {name: a, at: 1m, run: "kubectl frobnicate"}
  - {name: b, at: -1m, run: fault explode worker-1}
  - {name: c, when: 'nodes[', run: ""}
  - {name: d, at: 2m, run: "echo 'unclosed"}
  - {name: e, at: 1m, run: "true", on: mars, exit: 300, output: "("}
  - {at: 99h, run: "${nope}"}
expect:
  - {name: e, eventually: 'nodez.size() == 1'}
  - {name: e, eventually: 'pods.size()', always: 'true'}
  - {name: f, at: 1m}
  - {name: g, never: 'true', between: [5m, 1m]}
  - {name: h, finally: 'podsOf(3)', between: [1m, 2m]}
  - {name: i}
  - {name: j, at: 20h, that: 'leaders("kube-foo").size() > 0'}
questions:
  - {before: nothing, ask: q, choices: [a, b], answer: 3}
hints: x
timeLimit: never
grade:
  - {name: z, points: -1, finally: 'true'}
